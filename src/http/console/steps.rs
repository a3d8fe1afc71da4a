//! Steps that are one call of the API. A destructive one is explained first, and needs a fresh login.

use axum::http::{Method, header};
use hellojohn_service::{AdminTask, Code, Error, WriteCondition};
use serde_json::{Value, json};

use super::Shown;
use super::api::segment;
use super::companies::MAPS;
use super::visit::{Visit, VisitParts, go_to};
use crate::api::admin::users::UserAnswer;

/// Seconds for which the old secret of a client still works.
const SECRET_OVERLAP: u32 = 24 * 60 * 60;

/// A step. In its paths `{slug}` is the tenant, `{of}` the person, group, client, provider or node, and `{link}` a link, session or passkey.
struct ConsoleStep {
    /// Its name in the address and in the texts.
    name: &'static str,
    method: Method,
    /// Below `/v1/admin`.
    api: &'static str,
    /// The page that follows.
    then: &'static str,
    is_destructive: bool,
}

const CLUSTER: &str = "/cluster";
const PERSON: &str = "/tenants/{slug}/people/{of}";
const APPLICATION: &str = "/tenants/{slug}/applications/{of}";

const fn harmless(name: &'static str, api: &'static str) -> ConsoleStep {
    ConsoleStep { name, method: Method::POST, api, then: PERSON, is_destructive: false }
}

const fn destructive(
    name: &'static str,
    method: Method,
    api: &'static str,
    then: &'static str,
) -> ConsoleStep {
    ConsoleStep { name, method, api, then, is_destructive: true }
}

static STEPS: [ConsoleStep; 25] = [
    harmless("unlock", "/users/{of}/unlock?tenant_id={slug}"),
    harmless("enable", "/users/{of}/enable?tenant_id={slug}"),
    harmless("invite", "/users/{of}/invite?tenant_id={slug}"),
    destructive("end_sessions", Method::DELETE, "/users/{of}/sessions?tenant_id={slug}", PERSON),
    destructive("end_session", Method::DELETE, "/users/{of}/sessions/{link}?tenant_id={slug}", PERSON),
    destructive("remove_passkey", Method::DELETE, "/users/{of}/passkeys/{link}?tenant_id={slug}", PERSON),
    destructive("reset_factors", Method::DELETE, "/users/{of}/mfa?tenant_id={slug}", PERSON),
    destructive("remove_link", Method::DELETE, "/users/{of}/links/{link}?tenant_id={slug}", PERSON),
    destructive("disable", Method::POST, "/users/{of}/disable?tenant_id={slug}", PERSON),
    destructive("delete_person", Method::DELETE, "/users/{of}?tenant_id={slug}", "/tenants/{slug}/people"),
    destructive("delete_group", Method::DELETE, "/tenants/{slug}/groups/{of}", "/tenants/{slug}/groups"),
    destructive("new_secret", Method::POST, "/tenants/{slug}/clients/{of}/secret", APPLICATION),
    destructive("revoke_application", Method::POST, "/tenants/{slug}/clients/{of}/revoke", APPLICATION),
    destructive(
        "delete_application",
        Method::DELETE,
        "/tenants/{slug}/clients/{of}",
        "/tenants/{slug}/applications",
    ),
    destructive("delete_api", Method::PUT, "/tenants/{slug}", "/tenants/{slug}/apis"),
    destructive("delete_provider", Method::PUT, "/tenants/{slug}", "/tenants/{slug}/logins"),
    destructive("delete_connection", Method::PUT, "/tenants/{slug}", "/tenants/{slug}/companies"),
    destructive("delete_webhook", Method::PUT, "/tenants/{slug}", "/tenants/{slug}/webhooks"),
    destructive("rotate_keys", Method::POST, "/tenants/{slug}/keys/rotate", "/tenants/{slug}/keys"),
    destructive("rotate_global_keys", Method::POST, "/keys/rotate", "/tenants/{slug}/keys"),
    destructive("delete_tenant", Method::DELETE, "/tenants/{slug}", "/tenants"),
    destructive("add_member", Method::POST, "/cluster/members", CLUSTER),
    destructive("promote_member", Method::POST, "/cluster/members/{of}/promote", CLUSTER),
    destructive("remove_member", Method::DELETE, "/cluster/members/{of}", CLUSTER),
    // The file has the sealed keys of every tenant.
    destructive("save_snapshot", Method::POST, "/cluster/snapshot", CLUSTER),
];

/// The step that the request names, if the visitor may take steps.
fn step_of(visit: &VisitParts) -> Result<&'static ConsoleStep, Error> {
    if visit.slug.is_empty() {
        visit.rights().check_installation()?;
    }
    let is_meant =
        |step: &&ConsoleStep| step.name == visit.id && (step.then == CLUSTER) == visit.slug.is_empty();
    let step = STEPS.iter().find(is_meant).ok_or_else(|| Error::new(Code::RouteNotFound))?;
    visit.rights().check_task(AdminTask::HelpUsers)?;
    Ok(step)
}

pub(super) fn is_destructive(visit: &VisitParts) -> bool {
    step_of(visit).is_ok_and(|step| step.is_destructive)
}

pub(super) async fn take(visit: Visit) -> Shown {
    let step = step_of(&visit)?;
    let of = visit.value("of");
    let fill = |path: &str| {
        path.replace("{slug}", &segment(&visit.slug))
            .replace("{of}", &segment(of))
            .replace("{link}", &segment(visit.value("link")))
    };
    let mut problem = None;
    if visit.is_post() && step.name == "save_snapshot" {
        return download(&visit, step).await;
    }
    if visit.is_post() {
        let body = match step.name {
            "new_secret" => json!({"overlap_seconds": SECRET_OVERLAP}),
            "delete_api" => json!({"settings": {"apis": {of: null}}}),
            "delete_provider" | "delete_connection" => {
                let of_map = MAPS
                    .iter()
                    .find_map(|map| Some((map.member, of.strip_prefix(map.page)?.strip_prefix('/')?)));
                let (member, name) = of_map.unwrap_or(("socialProviders", of));
                json!({"settings": {member: {name: null}}})
            }
            "delete_webhook" => json!({"settings": {"webhooks": {of: null}}}),
            "add_member" => json!({"name": of}),
            _ => Value::Null,
        };
        match visit.send(step.method.clone(), &format!("/v1/admin{}", fill(step.api)), &body).await {
            Ok(client) if client["client_secret"].is_string() => {
                return visit.show("secret", json!({"client": client}));
            }
            Ok(_) => return go_to(&format!("{}?done={}", fill(step.then), step.name)),
            Err(refusal) => problem = Some(refusal),
        }
    }
    // The name comes from the account, so that no link can make one person pass for another.
    let subject = match (step.api.starts_with("/users/"), of) {
        (true, _) => {
            let path = visit.users_api(&format!("/users/{}", segment(of)), &[]);
            visit.read::<UserAnswer>(&path).await?.user.email
        }
        (false, of)
            if of.is_empty()
                || !(step.api.contains("{of}")
                    || matches!(
                        step.name,
                        "delete_provider"
                            | "delete_connection"
                            | "delete_webhook"
                            | "delete_api"
                            | "add_member"
                    )) =>
        {
            visit.slug.clone()
        }
        (false, of) => of.to_owned(),
    };
    let values =
        json!({"of": of, "subject": subject, "back": fill(step.then), "is_destructive": step.is_destructive});
    visit.show_again("step", values, problem.as_ref())
}

/// The answer of the step as a file.
async fn download(visit: &Visit, step: &ConsoleStep) -> Shown {
    let path = format!("/v1/admin{}", step.api);
    let mut response = visit.exchange(step.method.clone(), &path, &Value::Null, WriteCondition::None).await?;
    let name = format!("attachment; filename=\"hellojohn-{}.snap\"", visit.app().clock.now().secs());
    response.headers_mut().insert(header::CONTENT_DISPOSITION, name.try_into().map_err(Error::internal)?);
    Ok(response)
}

#[cfg(test)]
mod tests {
    use hellojohn_texts::{Language, text};

    use super::*;

    #[test]
    fn every_step_has_its_texts() {
        for step in &STEPS {
            // A download leads to no further page.
            for kind in ["do", "why"].into_iter().chain((step.name != "save_snapshot").then_some("done")) {
                assert_ne!(
                    text(Language::ENGLISH, &format!("console_{kind}_{}", step.name)),
                    "",
                    "{kind} {}",
                    step.name
                );
            }
        }
    }
}
