//! Bodies with a file.

use axum::body::{Body, Bytes};
use axum::extract::{DefaultBodyLimit, FromRequest as _, Multipart, Request};
use axum::http::request::Parts;
use axum::http::{Extensions, HeaderMap, header};
use hellojohn_api::operations::pictures::MAX_PICTURE_BYTES;
use hellojohn_service::{Code, Error};

use super::body;
use crate::server::middleware::observe::BodyLimits;

/// What a form has beside its picture.
const FORM_BYTES: usize = 4096;
/// An empty field takes more memory than it takes in the body.
const MAX_FIELDS: usize = 1000;

/// A field of a multipart form.
#[derive(Debug)]
pub struct MultipartField {
    /// Its name in the form.
    pub name: String,
    /// Whether it has a file name.
    pub is_file: bool,
    /// The text or the file.
    pub content: Bytes,
}

/// A body that is a picture.
pub(crate) async fn read_picture(request: Request) -> Result<Bytes, Error> {
    let (mut parts, body) = request.into_parts();
    raise_limits(&mut parts.extensions, MAX_PICTURE_BYTES);
    body::read(&parts.extensions, body).await
}

/// A form with a picture.
pub(crate) async fn read_picture_form(request: Request) -> Result<Vec<MultipartField>, Error> {
    let (mut parts, body) = request.into_parts();
    raise_limits(&mut parts.extensions, MAX_PICTURE_BYTES + FORM_BYTES);
    let bytes = body::read(&parts.extensions, body).await?;
    multipart_fields(parts, bytes).await
}

/// Other bodies get a third of the request's time. A photo from a phone gets five sixths.
fn raise_limits(extensions: &mut Extensions, max_bytes: usize) {
    let timeout = BodyLimits::of(extensions).timeout * 5 / 2;
    extensions.insert(BodyLimits { max_bytes, timeout });
}

/// Whether the body is `multipart/form-data`.
pub fn is_multipart(headers: &HeaderMap) -> bool {
    headers.get(header::CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"multipart/form-data"))
}

/// Splits a body that was read within its limits.
pub async fn multipart_fields(parts: Parts, bytes: Bytes) -> Result<Vec<MultipartField>, Error> {
    let unreadable = |why: String| {
        Error::bad_input(Code::InvalidParameter, "the form cannot be read; send it again").context(why)
    };
    let mut request = Request::from_parts(parts, Body::from(bytes));
    DefaultBodyLimit::disable().apply(&mut request);
    let mut multipart =
        Multipart::from_request(request, &()).await.map_err(|error| unreadable(error.body_text()))?;
    let mut fields = Vec::new();
    while let Some(field) = multipart.next_field().await.map_err(|error| unreadable(error.body_text()))? {
        if fields.len() == MAX_FIELDS {
            return Err(unreadable(format!("more than {MAX_FIELDS} fields")));
        }
        let (name, is_file) = (field.name().unwrap_or_default().to_owned(), field.file_name().is_some());
        let content = field.bytes().await.map_err(|error| unreadable(error.body_text()))?;
        fields.push(MultipartField { name, is_file, content });
    }
    Ok(fields)
}
