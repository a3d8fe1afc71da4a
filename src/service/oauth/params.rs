//! Request parameters from a query or a form. Each may come once, and an empty one counts as missing (RFC 6749
//! §3.1).

use hellojohn_control::documents::Client;
use hellojohn_crypto::secret::SecretString;

/// Most parameters of a request.
const MAX_PARAMS: usize = 64;
/// Longest value, in bytes.
const MAX_VALUE: usize = 8 * 1024;
/// The only parameter that may be repeated (RFC 8707 §2).
pub(super) const RESOURCE: &str = "resource";

/// The parameters of a request. `Debug` hides their values, because secrets are among them.
#[derive(Debug, Clone, Default)]
pub struct Params(Vec<(String, SecretString)>);

/// Why parameters are refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ParameterError {
    /// A parameter is repeated.
    #[error("the parameter {0} is sent more than once")]
    Repeated(String),
    /// There are too many parameters.
    #[error("more than {MAX_PARAMS} parameters are sent")]
    TooMany,
    /// A value is too long.
    #[error("the parameter {0} is longer than {MAX_VALUE} bytes")]
    TooLong(String),
}

impl Params {
    /// Checks the parameters of a request.
    pub fn new(pairs: impl IntoIterator<Item = (String, SecretString)>) -> Result<Self, ParameterError> {
        let mut params: Vec<(String, SecretString)> = Vec::new();
        for (name, value) in pairs {
            if params.len() == MAX_PARAMS {
                return Err(ParameterError::TooMany);
            }
            // The name goes into the error message.
            let shown = || name.chars().take(64).collect();
            if value.expose().len() > MAX_VALUE {
                return Err(ParameterError::TooLong(shown()));
            }
            if name != RESOURCE && params.iter().any(|(known, _)| *known == name) {
                return Err(ParameterError::Repeated(shown()));
            }
            params.push((name, value));
        }
        Ok(Self(params))
    }

    /// The value, or none if it is empty (RFC 6749 §3.1).
    pub fn get(&self, name: &str) -> Option<&str> {
        self.secret(name).map(SecretString::expose)
    }

    /// As [`Self::get`], for values that must not be copied.
    pub fn secret(&self, name: &str) -> Option<&SecretString> {
        let found = self.0.iter().find(|(known, _)| known == name).map(|(_, value)| value);
        found.filter(|value| !value.expose().is_empty())
    }

    /// Every non-empty value of `resource`.
    pub fn resources(&self) -> impl Iterator<Item = &str> {
        let resources = self.0.iter().filter(|(name, _)| name == RESOURCE).map(|(_, value)| value.expose());
        resources.filter(|value| !value.is_empty())
    }

    /// As [`Self::resources`], and `audience` if that names an API for this client.
    pub(crate) fn resources_of<'a>(&'a self, client: &'a Client) -> impl Iterator<Item = &'a str> {
        let named =
            self.iter().filter(move |(name, value)| client.is_resource_parameter(name) && !value.is_empty());
        named.map(|(_, value)| value)
    }

    /// All parameters in the order of the request.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.expose()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn params(pairs: &[(&str, &str)]) -> Result<Params, ParameterError> {
        Params::new(pairs.iter().map(|(name, value)| ((*name).to_owned(), SecretString::from(*value))))
    }

    /// RFC 8707 §2
    #[test]
    fn only_resource_may_be_repeated() {
        let repeated = params(&[("scope", "a"), ("state", "b"), ("scope", "a")]);
        assert_eq!(repeated.unwrap_err(), ParameterError::Repeated("scope".to_owned()));
        let two =
            params(&[("resource", "https://a.example"), ("resource", ""), ("resource", "https://b.example")]);
        assert_eq!(two.unwrap().resources().collect::<Vec<_>>(), ["https://a.example", "https://b.example"]);
    }

    #[test]
    fn an_empty_parameter_is_none() {
        let params = params(&[("nonce", ""), ("state", "x")]).unwrap();
        assert_eq!((params.get("nonce"), params.get("state"), params.get("scope")), (None, Some("x"), None));
    }

    #[test]
    fn number_and_length_are_bounded() {
        let names: Vec<String> = (0..=MAX_PARAMS).map(|index| format!("p{index}")).collect();
        let many: Vec<(&str, &str)> = names.iter().map(|name| (name.as_str(), "x")).collect();
        assert_eq!(params(&many).unwrap_err(), ParameterError::TooMany);
        assert!(params(&many[1..]).is_ok());
        let long = "x".repeat(MAX_VALUE + 1);
        assert_eq!(params(&[("state", &long)]).unwrap_err(), ParameterError::TooLong("state".to_owned()));
        assert!(params(&[("state", &long[1..])]).is_ok());
    }

    #[test]
    fn values_are_not_printed() {
        assert!(!format!("{:?}", params(&[("client_secret", "hjs_secret")]).unwrap()).contains("hjs_"));
    }
}
