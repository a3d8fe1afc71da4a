//! Reads the emails to a user for the template `person_mails`.

use hellojohn_api::operations::help_desk::ListUserMails;
use hellojohn_connectors::mail::MailBranding;
use hellojohn_control::documents::Tenant;
use hellojohn_domain::delivery::mail_log::LoggedMail;
use hellojohn_texts::fill;
use serde::Serialize;

use crate::frame::api::ApiProblem;
use crate::frame::visit::Visit;

/// Emails on the page.
const LATEST: usize = 10;

#[derive(Serialize)]
pub(super) struct MailList {
    lines: Vec<MailLine>,
    has_mail_server: bool,
}

#[derive(Serialize)]
struct MailLine {
    /// The built-in subject of its kind. Empty for a kind of a later release.
    subject: String,
    mail: LoggedMail,
}

pub(super) async fn read_mails(visit: &Visit, tenant: &Tenant, id: &str) -> Result<MailList, ApiProblem> {
    let mails = visit.read(ListUserMails::call(id).tenant(&visit.slug)).await?;
    let look = MailBranding::new(&tenant.name, tenant.settings.branding.as_ref());
    // The content of an email is not kept.
    let places = [("app", look.app.as_str()), ("application", "…"), ("provider", "…")];
    let line = |mail: LoggedMail| MailLine {
        subject: fill(visit.requester.language, &format!("mail_{}_subject", mail.kind), &places),
        mail,
    };
    Ok(MailList {
        lines: mails.items.into_iter().take(LATEST).map(line).collect(),
        has_mail_server: mails.has_mail_server,
    })
}
