//! Reads parameters from a query, a form or, on some routes, a JSON object.

use axum::extract::{FromRequest, Request};
use axum::http::{HeaderMap, header};
use hellojohn_api::json;
use hellojohn_crypto::secret::SecretString;
use hellojohn_service::oauth::{ParameterError, Params};
use hellojohn_service::{Code, Error, Result};
use serde_json::Value;
use url::form_urlencoded;

use crate::server::extract::{Extracted, body};
use crate::{ApiError, ApiResult};

const FORM: &str = "application/x-www-form-urlencoded";
const JSON: &str = "application/json";

/// Parses a query.
///
/// # Errors
/// `invalid_parameter`.
pub(crate) fn parse_query(text: Option<&str>) -> Result<Params> {
    parse_form(text.unwrap_or_default().as_bytes())
}

/// Parses a form. Also returns the request's headers.
///
/// # Errors
/// `unsupported_media_type` for another content type; `invalid_parameter`; the errors of reading a body.
pub(super) async fn read_form(request: Request) -> Result<(HeaderMap, Params)> {
    let (parts, body) = request.into_parts();
    if !is(&parts.headers, FORM) {
        return Err(Error::bad_input(
            Code::UnsupportedMediaType,
            "the body must be application/x-www-form-urlencoded",
        ));
    }
    let bytes = body::read(&parts.extensions, body).await?;
    Ok((parts.headers, parse_form(&bytes)?))
}

/// The form alone, for handlers that need nothing else of the request.
impl<S: Sync> FromRequest<S> for Extracted<Params> {
    type Rejection = ApiError;

    async fn from_request(request: Request, _: &S) -> ApiResult<Self> {
        Ok(Self(read_form(request).await?.1))
    }
}

/// As [`read_form`], but also accepts a JSON object of strings, or no body.
///
/// # Errors
/// As [`read_form`], and `malformed_json`.
pub(super) async fn read_form_or_json(request: Request) -> Result<(HeaderMap, Params)> {
    let (parts, body) = request.into_parts();
    let bytes = body::read(&parts.extensions, body).await?;
    let params = if bytes.is_empty() {
        Params::default()
    } else if is(&parts.headers, JSON) {
        let object: serde_json::Map<String, Value> =
            json::parse(&bytes).map_err(hellojohn_service::Error::from)?;
        let pairs = object.into_iter().filter_map(|(name, value)| match value {
            Value::String(text) => Some((name, SecretString::from(text))),
            _ => None,
        });
        Params::new(pairs).map_err(|error| unacceptable(&error))?
    } else if is(&parts.headers, FORM) {
        parse_form(&bytes)?
    } else {
        return Err(Error::bad_input(Code::UnsupportedMediaType, "the body must be a form or JSON"));
    };
    Ok((parts.headers, params))
}

fn parse_form(bytes: &[u8]) -> Result<Params> {
    let params = match std::str::from_utf8(bytes) {
        // A token needs no decoding, and the decoder would go through it four times, byte by byte.
        Ok(text) if !text.contains('%') && !text.contains('+') => {
            let pairs = text.split('&').filter(|pair| !pair.is_empty());
            let pairs = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, "")));
            Params::new(pairs.map(|(name, value)| (name.to_owned(), SecretString::from(value))))
        }
        _ => Params::new(
            form_urlencoded::parse(bytes)
                .map(|(name, value)| (name.into_owned(), SecretString::from(value.into_owned()))),
        ),
    };
    params.map_err(|error| unacceptable(&error))
}

fn unacceptable(error: &ParameterError) -> Error {
    Error::bad_input(Code::InvalidParameter, error.to_string())
}

fn is(headers: &HeaderMap, kind: &str) -> bool {
    let mut types = headers.get_all(header::CONTENT_TYPE).iter();
    let (Some(only), None) = (types.next(), types.next()) else { return false };
    let essence = only.to_str().ok().and_then(|text| text.split(';').next());
    essence.is_some_and(|essence| essence.trim().eq_ignore_ascii_case(kind))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_is_read_alike_with_and_without_escapes() {
        let forms: [&[u8]; 6] = [b"", b"&a=1&&b&c=&=d&e=f=g&", b"a=\xc3\xa9", b"a=\xff", b"a=b+c", b"a=%26"];
        for form in forms {
            let params = parse_form(form).unwrap();
            let read: Vec<_> =
                params.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
            assert_eq!(read, form_urlencoded::parse(form).into_owned().collect::<Vec<_>>());
        }
    }
}
