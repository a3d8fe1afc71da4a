//! A tenant's branding, beside its real login page and mails.

use axum::body::{Bytes, to_bytes};
use axum::http::{HeaderValue, Method, header};
use axum::response::{IntoResponse as _, Response};
use hellojohn_domain::mail::MailKind;
use hellojohn_service::audit::Administrator;
use hellojohn_service::{AdminTask, Code, Error, WriteCondition};
use serde_json::{Value, json};

use super::Shown;
use super::api::segment;
use super::editor::Editor;
use super::fields::TENANT;
use super::form::file_of;
use super::visit::{Visit, go_to};

/// The operator may have replaced the templates of mails, so they get no script and no origin.
const MAIL_POLICY: &str =
    "sandbox; default-src 'none'; style-src 'unsafe-inline'; img-src https:; frame-ancestors 'self'";

/// The mail that the request names.
pub(super) fn mail_kind(visit: &Visit) -> MailKind {
    visit.value("kind").parse().unwrap_or(MailKind::Invite)
}

pub(super) async fn edit(visit: Visit) -> Shown {
    let mut fields: Vec<_> =
        TENANT.iter().filter(|field| field.path.starts_with("settings.branding.")).cloned().collect();
    // On this page they are not folded away.
    fields.iter_mut().for_each(|field| field.group.clear());
    let usual: Vec<&str> = fields.iter().map(|field| field.path.as_str()).collect();
    let (editor, path) = (Editor { visit: &visit, fields: &fields, usual: &usual }, visit.tenant_api(""));
    let mut problem = None;
    if visit.is_post() {
        match editor.save(&path, &editor.patch(&Value::Null)).await {
            Ok(_) => return go_to(&visit.tenant_page("/look?done=saved")),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let (tenant, slug) = (visit.get(&path).await?, visit.tenant()?);
    let subject = |kind| {
        let mail = visit.app().mail_samples.render(visit.rights(), &slug, kind, visit.requester.language)?;
        Ok(json!({"kind": MailKind::as_str(kind), "subject": mail.subject.as_str()}))
    };
    let values = json!({
        "form": editor.values(&tenant, tenant["revision"].as_u64().unwrap_or(0)),
        "mails": MailKind::ALL.into_iter().map(subject).collect::<Result<Vec<_>, Error>>()?,
        "kind": mail_kind(&visit).as_str(),
        "takes_logo": visit.app().pictures.is_on(),
    });
    visit.show_again("look", values, problem.as_ref())
}

pub(super) async fn upload_logo(visit: Visit) -> Shown {
    if !visit.is_post() {
        return go_to(&visit.tenant_page("/look"));
    }
    let actor = visit.user.as_ref().ok_or_else(|| Error::new(Code::InvalidToken))?.principal.actor();
    let by = Administrator { actor, rights: visit.rights().clone(), requester: visit.requester.clone() };
    let file = std::future::ready(Ok(Bytes::from(file_of(visit.value("file")))));
    let url = visit.app().pictures.upload_logo(&by, &visit.tenant()?, file).await?;
    visit
        .send(Method::PUT, &visit.tenant_api(""), &json!({"settings": {"branding": {"logoUrl": url}}}))
        .await?;
    go_to(&visit.tenant_page("/look?done=saved"))
}

/// The hosted login page, without its cookies and with a form that goes nowhere.
pub(super) async fn login_page(visit: Visit) -> Shown {
    visit.rights().check_task(AdminTask::Read)?;
    let path = format!("/t/{}/login", segment(&visit.slug));
    let (parts, body) =
        visit.exchange(Method::GET, &path, &Value::Null, WriteCondition::None).await?.into_parts();
    let policy = parts.headers.get(header::CONTENT_SECURITY_POLICY).and_then(|policy| policy.to_str().ok());
    let policy = policy.ok_or_else(|| Error::internal("the login page has no policy"))?;
    let policy = policy
        .replace("frame-ancestors 'none'", "frame-ancestors 'self'")
        .replace("form-action 'self'", "form-action 'none'");
    // The preview must not take the focus from the page around it.
    let html = to_bytes(body, usize::MAX).await.map_err(Error::internal)?;
    framed(&policy, String::from_utf8_lossy(&html).replace(" autofocus", "").into_response())
}

pub(super) async fn mail(visit: Visit) -> Shown {
    let mail = visit.app().mail_samples.render(
        visit.rights(),
        &visit.tenant()?,
        mail_kind(&visit),
        visit.requester.language,
    )?;
    framed(MAIL_POLICY, mail.html.into_response())
}

/// HTML that only the console itself may frame.
fn framed(policy: &str, html: Response) -> Shown {
    let headers = [
        (header::CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8")),
        (header::CONTENT_SECURITY_POLICY, HeaderValue::try_from(policy).map_err(Error::internal)?),
        (header::X_FRAME_OPTIONS, HeaderValue::from_static("SAMEORIGIN")),
    ];
    Ok((headers, html).into_response())
}
