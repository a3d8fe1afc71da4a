//! `/account/picture`: upload and remove the picture.

use axum::body::Bytes;
use axum::extract::{FromRequest as _, Request, State};
use axum::http::StatusCode;
use axum::response::Response;
use hellojohn_api::operations::pictures::MAX_PICTURE_BYTES;
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::audit::Requester;
use hellojohn_service::oauth::Params;
use hellojohn_service::pictures::picture_id;
use hellojohn_service::{Code, Error, Payload, Result};
use minijinja::{Value, context};

use super::account_page::{AccountPage, account_error};
use crate::ApiResult;
use crate::pages::frame::form_page::FormError;
use crate::server::extract::{Extracted, upload};
use crate::server::state::AppState;

const PAGE: &str = "account_picture";

pub(super) async fn show(State(state): State<AppState>, page: AccountPage) -> ApiResult<Response> {
    if !state.pictures.is_on() {
        return Err(Code::RouteNotFound.into());
    }
    Ok(page.show(PAGE, values(&page))?)
}

/// The form with a file uploads it, and the other one removes the picture.
pub(super) async fn submit(
    State(state): State<AppState>,
    Extracted(requester): Extracted<Requester>,
    mut page: AccountPage,
    request: Request,
) -> ApiResult<Response> {
    // Before the file is read, so that another site cannot use up the user's uploads.
    page.request.rules.pages().check_form(request.headers())?;
    let (account, principal) = (&state.own_account, page.principal());
    let changed = if upload::is_multipart(request.headers()) {
        account.upload_picture(&requester, &principal, Box::pin(checked_file(&page, request))).await
    } else {
        let Extracted(params) = Extracted::<Params>::from_request(request, &state).await?;
        match page.check(&params) {
            Ok(()) => account.remove_picture(&requester, &principal).await,
            Err(error) => Err(error),
        }
    };
    match changed {
        Ok(user) => {
            page.login.user = user;
            Ok(page.show_done(PAGE, values(&page), "saved")?)
        }
        Err(error) => {
            let told = picture_error(&error);
            Ok(page.show_error(PAGE, values(&page), error, told)?)
        }
    }
}

/// The file of a form with the right CSRF token.
async fn checked_file(page: &AccountPage, request: Request) -> Result<Bytes> {
    let (mut file, mut texts) = (Bytes::new(), Vec::new());
    for field in upload::read_picture_form(request).await? {
        if field.is_file {
            file = field.content;
        } else {
            texts
                .push((field.name, SecretString::from(String::from_utf8_lossy(&field.content).into_owned())));
        }
    }
    page.check(&Params::new(texts).map_err(|_| Code::CsrfRefused)?)?;
    Ok(file)
}

fn picture_error(error: &Error) -> Option<FormError> {
    let cause: &str = match error.payload() {
        Payload::Fields(fields) => &fields.first()?.code,
        _ => "",
    };
    match (error.code(), cause) {
        (_, "heic") => Some((StatusCode::UNPROCESSABLE_ENTITY, "picture_heic")),
        (_, "too_many_pixels") | (Code::BodyTooLarge, _) => {
            Some((StatusCode::PAYLOAD_TOO_LARGE, "picture_large"))
        }
        (Code::RequestTimeout, _) => Some((StatusCode::REQUEST_TIMEOUT, "picture_slow")),
        (Code::ValidationFailed | Code::InvalidParameter, _) => {
            Some((StatusCode::UNPROCESSABLE_ENTITY, "picture_unreadable"))
        }
        _ => account_error(error),
    }
}

fn values(page: &AccountPage) -> Value {
    let picture = page.login.user.picture.as_deref();
    let path = picture.and_then(picture_id).map(|id| format!("/t/{}/pictures/{id}", page.tenant.slug()));
    context! {
        has_picture => picture.is_some(),
        uploaded => path.map(|path| page.request.relative(&path)),
        max_bytes => MAX_PICTURE_BYTES,
        logo_origins => "'self'",
    }
}
