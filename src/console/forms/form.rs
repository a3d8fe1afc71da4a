//! Reads the fields of a form.

use axum::body::Body;
use axum::http::request::Parts;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_http::server::extract::{body, upload};
use hellojohn_service::Error;
use url::form_urlencoded;

/// The fields. That of a file has its content in base64url, so that a later form can carry it in a hidden field.
pub(crate) async fn fields(parts: &Parts, body: Body) -> Result<Vec<(String, String)>, Error> {
    let bytes = body::read(&parts.extensions, body).await?;
    if !upload::is_multipart(&parts.headers) {
        return Ok(form_urlencoded::parse(&bytes).into_owned().collect());
    }
    let fields = upload::multipart_fields(parts.clone(), bytes).await?;
    let as_text = |upload::MultipartField { name, is_file, content }| {
        (
            name,
            if is_file {
                URL_SAFE_NO_PAD.encode(content)
            } else {
                String::from_utf8_lossy(&content).into_owned()
            },
        )
    };
    Ok(fields.into_iter().map(as_text).collect())
}

/// The content of a file, from its field.
pub(crate) fn file_of(field: &str) -> Vec<u8> {
    URL_SAFE_NO_PAD.decode(field).unwrap_or_default()
}
