//! Reads the fields of a form.

use axum::body::Body;
use axum::extract::{FromRequest as _, Multipart, Request};
use axum::http::header;
use axum::http::request::Parts;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_service::{Code, Error};
use url::form_urlencoded;

use crate::server::extract::body;

/// The fields. That of a file has its content in base64url, so that a later form can carry it in a hidden field.
pub(super) async fn fields(parts: &Parts, body: Body) -> Result<Vec<(String, String)>, Error> {
    let bytes = body::read(&parts.extensions, body).await?;
    let kind = parts.headers.get(header::CONTENT_TYPE);
    if kind.is_none_or(|kind| !kind.as_bytes().starts_with(b"multipart/form-data")) {
        return Ok(form_urlencoded::parse(&bytes).into_owned().collect());
    }
    let unreadable = |why: String| {
        Error::bad_input(Code::InvalidParameter, "the form cannot be read; send it again").context(why)
    };
    let request = Request::from_parts(parts.clone(), Body::from(bytes));
    let mut multipart =
        Multipart::from_request(request, &()).await.map_err(|error| unreadable(error.body_text()))?;
    let mut fields = Vec::new();
    while let Some(field) = multipart.next_field().await.map_err(|error| unreadable(error.body_text()))? {
        let (name, is_file) = (field.name().unwrap_or_default().to_owned(), field.file_name().is_some());
        let content = field.bytes().await.map_err(|error| unreadable(error.body_text()))?;
        fields.push((
            name,
            if is_file {
                URL_SAFE_NO_PAD.encode(content)
            } else {
                String::from_utf8_lossy(&content).into_owned()
            },
        ));
    }
    Ok(fields)
}

/// The content of a file, from its field.
pub(super) fn file_of(field: &str) -> Vec<u8> {
    URL_SAFE_NO_PAD.decode(field).unwrap_or_default()
}
