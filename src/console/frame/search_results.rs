//! What the search field finds by name. It reaches the pages of the visitor's side bar, and what they list.

use axum::http::StatusCode;
use hellojohn_api::operations::users::GetUser;
use hellojohn_control::{Slug, Timestamp};
use hellojohn_domain::search_text::{SearchWords, fold};
use hellojohn_service::{AdminTask, Code, Error};
use hellojohn_texts::{Language, text};
use serde::Serialize;
use uuid::Uuid;

use super::api::ApiProblem;
use super::finder::NameKind;
use super::side_bar::SideBar;
use super::visit::{Visit, with_query};
use crate::list_settings;

/// Most results of a kind that has a table.
const LISTED: usize = 8;

/// The pages of the side bar whose tables the finder searches.
const TABLES: [(&str, NameKind); 6] = [
    ("users", NameKind::User),
    ("groups", NameKind::Group),
    ("organizations", NameKind::Organization),
    ("applications", NameKind::Application),
    ("apis", NameKind::Api),
    ("scopes", NameKind::Scope),
];

/// Tasks and lists without an entry in the side bar: the name of the title, the icon, the needed right, and the URL.
const MORE_PAGES: [(&str, &str, AdminTask, &str); 10] = [
    ("users_invite", "users", AdminTask::ManageUsers, "/tenants/{slug}/invite"),
    ("import", "users", AdminTask::ManageUsers, "/tenants/{slug}/import"),
    ("users_administrators", "users", AdminTask::FindUsers, "/tenants/{slug}/people?tab=administrators"),
    ("search_inactive", "users", AdminTask::FindUsers, "/tenants/{slug}/people?inactive_since={day}"),
    ("connect", "applications", AdminTask::Manage, "/tenants/{slug}/connect"),
    ("allowed_review", "applications", AdminTask::Read, "/tenants/{slug}/access-review"),
    ("app_exceptions", "applications", AdminTask::Read, "/tenants/{slug}/exceptions"),
    ("connection_add_ldap", "logins", AdminTask::Manage, "/tenants/{slug}/directories/_new"),
    ("texts", "look", AdminTask::Read, "/tenants/{slug}/look/texts"),
    ("changes", "changes", AdminTask::Read, "/changes?tenant_id={slug}"),
];

/// The titles of the pages that other words find too, with the text that has these words.
const OTHER_WORDS: [(&str, &str); 7] = [
    ("users_invite", "console_search_words_invite"),
    ("import", "console_search_words_import"),
    ("users_administrators", "console_search_words_administrators"),
    ("search_inactive", "console_search_words_inactive"),
    ("nav_apis", "console_search_words_apis"),
    ("texts", "console_search_words_texts"),
    ("allowed_review", "console_search_words_review"),
];

/// The days that the text `console_search_inactive` names.
const INACTIVE_DAYS: i64 = 90;

#[derive(Default, Serialize)]
pub(super) struct SearchResults {
    /// None of them is empty.
    pub(super) sections: Vec<SearchSection>,
    /// Whether a kind is missing because its search has failed.
    is_incomplete: bool,
}

#[derive(Serialize)]
pub(super) struct SearchSection {
    /// Its heading is the text `nav_NAME`.
    name: &'static str,
    links: Vec<SearchLink>,
    has_more: bool,
    /// The page that shows all matches.
    all_url: String,
}

#[derive(Serialize)]
struct SearchLink {
    icon: &'static str,
    label: String,
    detail: String,
    url: String,
}

/// Where one visitor searches.
pub(super) struct SearchArea<'a> {
    visit: &'a Visit,
    tenant: Slug,
    side_bar: SideBar,
}

impl<'a> SearchArea<'a> {
    pub(super) fn of(visit: &'a Visit) -> Result<Self, Error> {
        // For a tenant that is out of reach, the side bar has the visitor's own.
        if let Some(named) = visit.given("tenant_id") {
            let slug = Slug::parse(&named).map_err(|_| Error::new(Code::TenantNotFound))?;
            visit.rights().tenant(&visit.app().control_plane.plane().view(), &slug)?;
        }
        let side_bar = SideBar::of(visit);
        let tenant = side_bar.tenant().cloned().ok_or_else(|| Error::new(Code::Forbidden))?;
        Ok(Self { visit, tenant, side_bar })
    }

    /// The URL of the page of results.
    pub(super) fn page_with(&self, parameter: &str, value: &str) -> String {
        with_query("/search", &[("tenant_id", self.tenant.as_str()), (parameter, value)])
    }

    /// A kind with an exact name comes first.
    pub(super) async fn find(&self, typed: &str) -> Result<SearchResults, ApiProblem> {
        let mut sections = vec![self.find_pages(typed)];
        let mut failure = None;
        for (name, kind) in TABLES {
            match Box::pin(self.find_in_table(name, kind, typed)).await {
                Ok(section) => sections.extend(section),
                // The settings and other tenants are needed most while this tenant's database is down.
                Err(problem) if problem.status.is_server_error() => failure = Some(problem),
                Err(problem) => return Err(problem),
            }
        }
        sections.extend(self.find_tenants(typed));
        sections.extend(self.find_settings(typed));
        sections.retain(|section| !section.links.is_empty());
        let folded = fold(typed);
        sections.sort_by_cached_key(|section| section.links.iter().all(|link| fold(&link.label) != folded));
        match failure {
            Some(problem) if sections.is_empty() => Err(problem),
            _ => Ok(SearchResults { sections, is_incomplete: failure.is_some() }),
        }
    }

    /// Whether [`Self::find`] has a result. It stops at the first, because the page of results searches again.
    pub(super) async fn has_result(&self, typed: &str) -> Result<bool, ApiProblem> {
        let in_memory = [Some(self.find_pages(typed)), self.find_tenants(typed), self.find_settings(typed)];
        if in_memory.iter().flatten().any(|section| !section.links.is_empty()) {
            return Ok(true);
        }
        let mut outcome = Ok(false);
        for (name, kind) in TABLES {
            match Box::pin(self.find_in_table(name, kind, typed)).await {
                Ok(Some(section)) if !section.links.is_empty() => return Ok(true),
                Ok(_) => {}
                Err(problem) => outcome = Err(problem),
            }
        }
        outcome
    }

    /// `None` if the visitor may not open that page.
    fn url_of(&self, page: &str) -> Option<&str> {
        self.side_bar.links().find(|(name, _)| *name == page).map(|(_, url)| url)
    }

    async fn find_in_table(
        &self,
        name: &'static str,
        kind: NameKind,
        typed: &str,
    ) -> Result<Option<SearchSection>, ApiProblem> {
        let Some(table) = self.url_of(name) else { return Ok(None) };
        let found = Box::pin(self.visit.find_names(self.tenant.as_str(), kind, typed, LISTED)).await?;
        let mut links = Vec::new();
        if kind == NameKind::User
            && let Ok(id) = Uuid::parse_str(typed)
        {
            match self.visit.read(GetUser::call(&id).tenant(self.tenant.as_str())).await {
                Ok(read) => links.push(SearchLink {
                    icon: name,
                    label: read.user.label(),
                    detail: id.to_string(),
                    url: format!("{table}/{id}"),
                }),
                Err(problem) if problem.status == StatusCode::NOT_FOUND => {}
                Err(problem) => return Err(problem),
            }
        }
        for item in found.items {
            links.push(SearchLink { icon: name, label: item.label, detail: item.detail, url: item.url });
        }
        let all_url = with_query(table, &[("q", typed)]);
        Ok(Some(SearchSection { name, links, has_more: found.has_more, all_url }))
    }

    fn find_tenants(&self, typed: &str) -> Option<SearchSection> {
        let all_url = with_query(self.url_of("tenants")?, &[("q", typed)]);
        let (view, words) = (self.visit.app().control_plane.plane().view(), SearchWords::parse(typed));
        let tenants = view.tenants_after(None).map(|entry| &entry.tenant);
        let mut found: Vec<_> =
            tenants.filter(|tenant| words.matches(&[tenant.name.as_str(), tenant.slug.as_str()])).collect();
        found.sort_by_key(|tenant| tenant.slug.as_str() != typed);
        let links = found.iter().take(LISTED).map(|tenant| SearchLink {
            icon: "tenants",
            label: tenant.name.clone(),
            detail: tenant.slug.to_string(),
            url: format!("/tenants/{}/overview", tenant.slug),
        });
        let links = links.collect();
        Some(SearchSection { name: "tenants", links, has_more: found.len() > LISTED, all_url })
    }

    fn find_pages(&self, typed: &str) -> SearchSection {
        let (language, words) = (self.visit.requester.language, SearchWords::parse(typed));
        let link = |title: &str, icon: &'static str, url: String| SearchLink {
            icon,
            label: text(language, &format!("console_{title}")).to_owned(),
            detail: String::new(),
            url,
        };
        let is_found = |title: &str| {
            let other = OTHER_WORDS.iter().find(|(own, _)| *own == title).map_or("", |(_, name)| *name);
            // The manual is in English, so its words work in every language.
            [language, Language::ENGLISH].into_iter().any(|language| {
                words.matches(&[text(language, &format!("console_{title}")), text(language, other)])
            })
        };
        let mut links: Vec<SearchLink> = self
            .side_bar
            .links()
            .filter(|(name, _)| is_found(&format!("nav_{name}")))
            .map(|(name, url)| link(&format!("nav_{name}"), name, url.to_owned()))
            .collect();
        let calendar = self.visit.calendar();
        let since = Timestamp::from_secs(calendar.now.secs() - INACTIVE_DAYS * 24 * 60 * 60);
        let [day, _] = calendar.zone.write_day_and_time(since);
        for (title, icon, task, url) in MORE_PAGES {
            if is_found(title) && self.visit.rights().may(task) {
                links.push(link(
                    title,
                    icon,
                    url.replace("{slug}", self.tenant.as_str()).replace("{day}", &day),
                ));
            }
        }
        links.sort_by_cached_key(|link| !words.matches(&[link.label.as_str()]));
        self.without_table("pages", links, typed)
    }

    fn find_settings(&self, typed: &str) -> Option<SearchSection> {
        self.url_of("settings")?;
        let words = SearchWords::parse(typed);
        let mut found =
            list_settings(self.visit.requester.language, self.tenant.as_str(), self.visit.rights());
        found
            .retain(|one| words.matches(&[one.label, one.section, one.name.trim_start_matches("settings.")]));
        found.sort_by_cached_key(|one| !words.matches(&[one.label]));
        let links = found.into_iter().map(|one| SearchLink {
            icon: "settings",
            label: one.label.to_owned(),
            detail: one.section.to_owned(),
            url: one.url,
        });
        Some(self.without_table("settings", links.collect(), typed))
    }

    /// The page of results shows all of these.
    fn without_table(&self, name: &'static str, links: Vec<SearchLink>, typed: &str) -> SearchSection {
        SearchSection {
            name,
            links,
            has_more: false,
            all_url: format!("{}#{name}", self.page_with("q", typed)),
        }
    }
}
