//! POST /v1/mfa/totp/enroll.

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hellojohn_crypto::recovery_code::RecoveryCode;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::mfa::TotpCode;
use hellojohn_service::audit::Requester;
use hellojohn_service::own_account::{OwnAccountService, Reauthentication};
use serde::{Deserialize, Serialize};

use super::proof::proof_of;
use super::qr::QrImage;
use crate::ApiResult;
use crate::server::extract::{Caller, Extracted, OptionalJsonBody};

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct EnrollTotpBody {
    #[serde(default)]
    password: Option<SecretString>,
    #[serde(default)]
    code: Option<TotpCode>,
    #[serde(default, alias = "recoveryCode")]
    recovery_code: Option<RecoveryCode>,
}

#[derive(Serialize)]
struct TotpSecretBody<'a> {
    secret_base32: &'a str,
    otpauth_url: &'a str,
    qr_svg: String,
    qr_png: String,
}

pub(super) async fn enroll(
    State(account): State<OwnAccountService>,
    Caller(principal): Caller,
    Extracted(requester): Extracted<Requester>,
    OptionalJsonBody(body): OptionalJsonBody<EnrollTotpBody>,
) -> ApiResult<Response> {
    let said = Reauthentication { password: body.password, proof: proof_of(body.code, body.recovery_code)? };
    let enrolled = account.enrol_totp(&requester, &principal, &said).await?;
    let qr = QrImage::of(enrolled.otpauth_url.expose())?;
    let answer = TotpSecretBody {
        secret_base32: enrolled.secret_base32.expose(),
        otpauth_url: enrolled.otpauth_url.expose(),
        qr_svg: qr.svg(),
        qr_png: STANDARD.encode(qr.png()?),
    };
    Ok(Json(answer).into_response())
}
