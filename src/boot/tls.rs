//! TLS of the listeners (`SERVER_TLS_*`, `GRPC_TLS_*`).

use std::sync::Arc;

use arc_swap::ArcSwap;
use hellojohn_config::{Config, Secret};
use rustls::ServerConfig;
use rustls::crypto::CryptoProvider;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{ClientHello, NoServerSessionStorage, ResolvesServerCert, WebPkiClientVerifier};
use rustls::sign::CertifiedKey;

use super::BootError;

/// Why the listener cannot speak TLS. Names the setting and the remedy. The first field is the prefix of the settings.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// The certificates cannot be decoded.
    #[error("{0}_TLS_CERT_FILE: damaged PEM; give the certificate and its chain in PEM form")]
    Certificates(&'static str),
    /// The key cannot be decoded.
    #[error("{0}_TLS_KEY_FILE: damaged PEM; give the unencrypted private key in PEM form")]
    Key(&'static str),
    /// The key is that of a later certificate in the file.
    #[error(
        "{0}_TLS_CERT_FILE: certificate {1} is that of {0}_TLS_KEY_FILE; put it first, and each issuer behind what \
         it issued"
    )]
    Order(&'static str, usize),
    /// Certificate and key do not fit, or are of a kind that is not supported.
    #[error("{0}_TLS_CERT_FILE and {0}_TLS_KEY_FILE do not make a usable pair: {1}")]
    Pair(&'static str, #[source] rustls::Error),
    /// The CAs for mutual TLS cannot be decoded.
    #[error("GRPC_TLS_CLIENT_CA_FILE: damaged certificate; give the callers' CA certificates in PEM form")]
    ClientCa,
}

/// TLS of a listener, whose certificate can be replaced.
#[derive(Debug, Clone)]
pub struct ServerTls {
    prefix: &'static str,
    config: Arc<ServerConfig>,
    current: Arc<Current>,
}

/// The certificate for new connections.
#[derive(Debug)]
struct Current(ArcSwap<CertifiedKey>);

impl ResolvesServerCert for Current {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.0.load_full())
    }
}

impl ServerTls {
    /// TLS of the public listener as configured; `None` for plain HTTP.
    pub(super) fn of(config: &Config) -> Result<Option<Self>, BootError> {
        let pair = config.server.tls();
        Ok(pair.map(|(certificates, key)| Self::new(&certificates.text, &key.text)).transpose()?)
    }

    /// TLS with this certificate chain and its key.
    pub fn new(certificates: &Secret, key: &Secret) -> Result<Self, TlsError> {
        Self::with_verifier("SERVER", certificates, key, WebPkiClientVerifier::no_client_auth())
    }

    /// As [`Self::new`], with a check of the callers' certificates. Errors name the settings with this prefix.
    pub(super) fn with_verifier(
        prefix: &'static str,
        certificates: &Secret,
        key: &Secret,
        verifier: Arc<dyn ClientCertVerifier>,
    ) -> Result<Self, TlsError> {
        let is_mutual = verifier.offer_client_auth();
        let builder = ServerConfig::builder_with_provider(default_provider().into())
            .with_safe_default_protocol_versions()
            .map_err(|error| TlsError::Pair(prefix, error))?;
        let current = Arc::new(Current(ArcSwap::from_pointee(certified(
            prefix,
            builder.crypto_provider(),
            certificates,
            key,
        )?)));
        let mut config =
            builder.with_client_cert_verifier(verifier).with_cert_resolver(Arc::clone(&current) as _);
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        if is_mutual {
            // A resumed session shows no certificate, so it would outlive its CA.
            config.session_storage = Arc::new(NoServerSessionStorage {});
            config.send_tls13_tickets = 0;
        }
        Ok(Self { prefix, config: Arc::new(config), current })
    }

    /// For a listener.
    pub fn config(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.config)
    }

    /// Uses this certificate for new connections; on an error the old one stays.
    pub fn renew(&self, certificates: &Secret, key: &Secret) -> Result<(), TlsError> {
        let new = certified(self.prefix, self.config.crypto_provider(), certificates, key)?;
        self.current.0.store(Arc::new(new));
        Ok(())
    }
}

fn certified(
    prefix: &'static str,
    provider: &CryptoProvider,
    certificates: &Secret,
    key: &Secret,
) -> Result<CertifiedKey, TlsError> {
    let chain: Vec<CertificateDer<'static>> = CertificateDer::pem_slice_iter(certificates.expose_bytes())
        .collect::<Result<_, _>>()
        .map_err(|_| TlsError::Certificates(prefix))?;
    let key = PrivateKeyDer::from_pem_slice(key.expose_bytes()).map_err(|_| TlsError::Key(prefix))?;
    let certified = |chain: Vec<_>| CertifiedKey::from_der(chain, key.clone_key(), provider);
    certified(chain.clone()).map_err(|error| {
        // RFC 8446 section 4.4.2: the certificate of the server comes first.
        let place = chain.into_iter().position(|one| certified(vec![one]).is_ok());
        place
            .filter(|place| *place > 0)
            .map_or(TlsError::Pair(prefix, error), |place| TlsError::Order(prefix, place + 1))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_the_setting_and_never_show_the_key() {
        let ours = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let other = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let (cert, key) = (ours.cert.pem(), ours.signing_key.serialize_pem());
        let made = |cert: &str, key: &str| {
            ServerTls::new(&Secret::new(cert), &Secret::new(key)).map_err(|error| error.to_string())
        };
        assert!(made(&cert, &key).is_ok());
        let damaged = cert.replacen("\n", "\n!", 1);
        assert!(made(&damaged, &key).unwrap_err().starts_with("SERVER_TLS_CERT_FILE"));
        let damaged = key.replacen("\n", "\n!", 1);
        assert!(made(&cert, &damaged).unwrap_err().starts_with("SERVER_TLS_KEY_FILE"));
        let error = made(&cert, &other.signing_key.serialize_pem()).unwrap_err();
        assert!(error.contains("do not make a usable pair"), "{error}");

        let error = made(&(other.cert.pem() + &cert), &key).unwrap_err();
        assert!(error.contains("certificate 2 is that of SERVER_TLS_KEY_FILE; put it first"), "{error}");

        let tls = ServerTls::new(&Secret::new(&cert), &Secret::new(&key)).unwrap();
        let shown = || tls.current.0.load().cert[0].to_vec();
        let (new_cert, new_key) = (other.cert.pem(), other.signing_key.serialize_pem());
        assert!(tls.renew(&Secret::new(&new_cert), &Secret::new(&key)).is_err());
        assert_eq!(shown(), ours.cert.der().to_vec(), "what cannot be used changes nothing");
        tls.renew(&Secret::new(&new_cert), &Secret::new(&new_key)).unwrap();
        assert_eq!(shown(), other.cert.der().to_vec());
    }
}
