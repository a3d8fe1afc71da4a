//! A browser without scripts, for the hosted pages and the console.

use std::collections::BTreeMap;

use axum::body::Body;
use axum::http::{HeaderName, HeaderValue};
use url::Url;

use super::answer::send_unchecked;
use super::{ISSUER, PASSWORD, TestAnswer, World, call};
use crate::harness::markup::{after, unescaped};
use crate::oauth::{encoded, sent, value};

/// A browser that keeps cookies, follows links and sends forms.
#[derive(Clone)]
pub(crate) struct PageBrowser<'a> {
    pub(crate) world: &'a World,
    pub(crate) jar: BTreeMap<String, String>,
    pub(crate) language: &'static str,
    /// Its `User-Agent`.
    pub(crate) program: &'static str,
    /// How many forms it has submitted.
    pub(crate) forms: u32,
    /// What answers at the console's host.
    pub(crate) console: Option<axum::Router>,
}

/// A page and its address.
#[derive(Debug)]
pub(crate) struct VisitedPage {
    pub(crate) url: Url,
    pub(crate) answer: TestAnswer,
    answers_form: bool,
}

impl World {
    pub(crate) fn visitor(&self) -> PageBrowser<'_> {
        PageBrowser {
            world: self,
            jar: BTreeMap::new(),
            language: "en",
            program: "Firefox/140.0 (Linux)",
            forms: 0,
            console: None,
        }
    }
}

impl PageBrowser<'_> {
    pub(crate) async fn open(&mut self, path: &str) -> VisitedPage {
        let url = Url::parse(ISSUER).unwrap().join(path).unwrap();
        self.exchange("GET", url, &[], "").await
    }

    /// Follows a redirect.
    pub(crate) async fn follow(&mut self, from: &VisitedPage) -> VisitedPage {
        assert_eq!(from.answer.status, 303, "{}", from.answer.text());
        let url = from.leads_to(from.answer.header("location").unwrap());
        self.exchange("GET", url, &[], "").await
    }

    /// Follows a page that leads on by itself.
    pub(crate) async fn go_on(&mut self, from: &VisitedPage) -> VisitedPage {
        let url = from.leads_to(&from.goes_to());
        self.exchange("GET", url, &[], "").await
    }

    /// Follows the link with this text.
    pub(crate) async fn click(&mut self, page: &VisitedPage, words: &str) -> VisitedPage {
        Box::pin(self.exchange("GET", page.leads_to(&page.link(words)), &[], "")).await
    }

    /// Opens what the history has for a page, as a reload and the back button do. That must be a GET.
    pub(crate) async fn reload(&mut self, page: &VisitedPage) -> VisitedPage {
        let named = after(&page.text(), "<script data-url=\"");
        assert!(named.is_some() || !page.answers_form, "a reload would send the form again: {}", page.url);
        let url = page.leads_to(&named.unwrap_or_default());
        Box::pin(self.exchange("GET", url, &[], "")).await
    }

    /// Submits a page's form with its CSRF token. The clock of a test stands still, so a number tells it from a second tap.
    pub(crate) async fn submit(&mut self, page: &VisitedPage, fields: &[(&str, &str)]) -> VisitedPage {
        self.forms += 1;
        let (token, number) = (page.token(), self.forms.to_string());
        let own = [("csrf_token", token.as_str()), ("tap", number.as_str())];
        let fields: Vec<_> = fields.iter().copied().chain(own).collect();
        self.post(&page.action(), &[], &fields).await
    }

    pub(crate) async fn post(
        &mut self,
        url: &Url,
        headers: &[(&'static str, &str)],
        fields: &[(&str, &str)],
    ) -> VisitedPage {
        let form = ("content-type", "application/x-www-form-urlencoded");
        let headers: Vec<_> = headers.iter().copied().chain([form]).collect();
        self.exchange("POST", url.clone(), &headers, &encoded(fields)).await
    }

    pub(crate) async fn exchange(
        &mut self,
        method: &str,
        url: Url,
        headers: &[(&'static str, &str)],
        body: &(impl AsRef<[u8]> + ?Sized),
    ) -> VisitedPage {
        let path = match url.query() {
            Some(query) => format!("{}?{query}", url.path()),
            None => url.path().to_owned(),
        };
        let mut request = call(method, &path, None, "").map(|_| Body::from(body.as_ref().to_vec()));
        if !url.as_str().starts_with(ISSUER) {
            request.headers_mut().insert("host", url.authority().parse().unwrap());
        }
        let jar = self.jar.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>();
        let own = [
            ("accept", "text/html"),
            ("accept-language", self.language),
            ("user-agent", self.program),
            ("cookie", &jar.join("; ")),
        ];
        for (name, value) in own.iter().chain(headers) {
            let value = HeaderValue::from_str(value).unwrap();
            request.headers_mut().insert(HeaderName::from_static(name), value);
        }
        let answer = match self.console.as_ref().filter(|_| url.as_str().starts_with(crate::console::CONSOLE))
        {
            Some(console) => send_unchecked(console, request).await,
            None => self.world.send(request).await,
        };
        for set in answer.headers.get_all("set-cookie") {
            let (name, rest) = set.to_str().unwrap().split_once('=').unwrap();
            let value = rest.split(';').next().unwrap();
            if rest.contains("Max-Age=0") {
                self.jar.remove(name);
            } else {
                self.jar.insert(name.to_owned(), value.to_owned());
            }
        }
        VisitedPage { url, answer, answers_form: method == "POST" }
    }

    /// Opens the login page of an authorization request.
    pub(crate) async fn open_login(&mut self, ask: &[(&str, &str)]) -> VisitedPage {
        let asked = self.open(&format!("/oauth2/authorize?{}", encoded(ask))).await;
        self.follow(&asked).await
    }

    /// Logs in on the page.
    pub(crate) async fn submit_login(&mut self, page: &VisitedPage, email: &str) -> VisitedPage {
        self.submit(page, &[("email", email), ("password", PASSWORD)]).await
    }

    /// Whether this browser has a live session.
    pub(crate) async fn is_logged_in(&mut self, tenant: &str) -> bool {
        self.open(&format!("/t/{tenant}/account")).await.answer.status == 200
    }

    /// A browser with a session.
    pub(crate) async fn sit(&mut self, email: &str) {
        let page = self.open("/login?tenant_id=acme").await;
        let done = self.submit_login(&page, email).await;
        assert_eq!(done.answer.header("location"), Some("account?tenant_id=acme"));
    }
}

impl VisitedPage {
    pub(crate) fn text(&self) -> String {
        self.answer.text().replace("&#x27;", "'")
    }

    /// The target of a reference on this page. The browser sees the server below a path of a proxy, which no address of
    /// the server may leave.
    pub(crate) fn leads_to(&self, reference: &str) -> Url {
        const PROXY: &str = "/auth";
        let mut here = self.url.clone();
        here.set_path(&format!("{PROXY}{}", self.url.path()));
        let mut there = here.join(reference).unwrap();
        if there.origin() == here.origin() {
            let path = there.path().strip_prefix(PROXY).filter(|path| path.starts_with('/'));
            let path =
                path.unwrap_or_else(|| panic!("{reference} on {here} leads out of {PROXY}")).to_owned();
            there.set_path(&path);
        }
        there
    }

    /// Where the first form of the page is sent.
    pub(crate) fn action(&self) -> Url {
        self.leads_to(&self.after("action=\""))
    }

    /// Its hidden field.
    pub(crate) fn token(&self) -> String {
        self.after("name=\"csrf_token\" value=\"")
    }

    /// The target of the link with this text.
    pub(crate) fn link(&self, words: &str) -> String {
        let text = self.text();
        let (before, _) =
            text.split_once(&format!(">{words}</a>")).unwrap_or_else(|| panic!("no {words}: {text}"));
        unescaped(before.rsplit("href=\"").next().unwrap().split('"').next().unwrap())
    }

    /// All its hidden fields.
    pub(crate) fn hidden(&self) -> Vec<(String, String)> {
        let text = self.text();
        let fields = text.split("type=\"hidden\" name=\"").skip(1);
        let parts = fields.map(|field| field.split('"').collect::<Vec<_>>());
        parts.map(|parts| (parts[0].to_owned(), unescaped(parts[2]))).collect()
    }

    /// The address to which the page leads by itself. It also has a link there.
    pub(crate) fn goes_to(&self) -> String {
        assert_eq!(self.answer.status, 200, "{}", self.text());
        let to = self.after("http-equiv=\"refresh\" content=\"0;url=");
        assert_eq!(self.after("<p><a href=\""), to);
        to
    }

    /// The parameters that the page sends to a client.
    pub(super) fn sends(&self) -> Vec<(String, String)> {
        if self.answer.status == 303 {
            return sent(&self.answer);
        }
        let to = Url::parse(&self.goes_to()).unwrap();
        assert!(to.as_str().starts_with(crate::oauth::CALLBACK), "{to}");
        to.query_pairs().into_owned().collect()
    }

    pub(crate) fn sent(&self, name: &str) -> Option<String> {
        value(&self.sends(), name).map(str::to_owned)
    }

    /// The text that follows, up to the closing quote.
    pub(crate) fn after(&self, mark: &str) -> String {
        let text = self.text();
        after(&text, mark).unwrap_or_else(|| panic!("{mark} is not in {text}"))
    }
}
