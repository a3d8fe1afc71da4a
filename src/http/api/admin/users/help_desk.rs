//! What a help desk needs when a user cannot log in.

use axum::Json;
use axum::extract::State;
use hellojohn_api::operations::audit::AuditItem;
use hellojohn_api::operations::help_desk::{
    GetMailFailures, ListUserHistory, ListUserMails, ListUserTerms, MakeRecoveryLink, NewRecoveryLink,
};
use hellojohn_control::Slug;
use hellojohn_domain::accounts::terms::UserTerms;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::delivery::mail_log::{MailFailures, UserMails};
use hellojohn_service::audit::{Administrator, audit_item};
use hellojohn_service::users::UserService;

use crate::server::extract::{Caller, Extracted, Page, PageOf, QueryTenant, Segment};
use crate::server::state::AppState;
use crate::{ApiResult, Surface};

pub(super) fn surface() -> Surface<AppState> {
    Surface::new()
        .serve(ListUserHistory, list_history)
        .serve(ListUserMails, list_mails)
        .serve(ListUserTerms, list_terms)
        .serve(GetMailFailures, count_mail_failures)
        .serve(MakeRecoveryLink, make_recovery_link)
}

async fn list_history(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    page: Page,
) -> ApiResult<Json<PageOf<AuditItem>>> {
    let after = page.after(str::parse)?;
    let events = users.list_history_of_user(&by, &tenant, id, after, page.limit).await?;
    let items = events.found.into_iter().map(audit_item).collect();
    Ok(Json(page.answer_until(items, |item: &AuditItem| &item.place, events.stopped_at)))
}

async fn list_mails(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<UserMails>> {
    Ok(Json(users.list_mails_of_user(&by, &tenant, id).await?))
}

async fn list_terms(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<UserTerms>> {
    Ok(Json(users.list_terms_of_user(&by, &tenant, id).await?))
}

async fn count_mail_failures(
    State(users): State<UserService>,
    Extracted(by): Extracted<Administrator>,
    Segment(slug): Segment<Slug>,
) -> ApiResult<Json<MailFailures>> {
    Ok(Json(users.count_mail_failures(&by, &slug).await?))
}

async fn make_recovery_link(
    State(users): State<UserService>,
    QueryTenant(tenant): QueryTenant,
    Segment(id): Segment<UserId>,
    Caller(caller): Caller,
    Extracted(by): Extracted<Administrator>,
) -> ApiResult<Json<NewRecoveryLink>> {
    Ok(Json(users.make_recovery_link(&by, &caller, &tenant, id).await?))
}
