//! Verifies a directory's certificate against `ca`, which can hold that very certificate.
//!
//! `openssl req -x509` marks its certificate as a CA and gives it no subject alternative name. The Web PKI refuses both.

use std::sync::Arc;

use hellojohn_domain::values::pem_blocks::pem_blocks;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};

use super::transport::trusted_roots;

#[derive(Debug)]
pub(super) struct DirectoryCertificates {
    pinned: Vec<CertificateDer<'static>>,
    chains: Arc<WebPkiServerVerifier>,
}

impl DirectoryCertificates {
    /// `None` unless all certificates of `ca` can be read.
    pub(super) fn parse(ca: &str) -> Option<Self> {
        let chains = WebPkiServerVerifier::builder_with_provider(
            Arc::new(trusted_roots(ca)?),
            default_provider().into(),
        )
        .build()
        .ok()?;
        Some(Self { pinned: pem_blocks(ca)?.into_iter().map(CertificateDer::from).collect(), chains })
    }
}

impl ServerCertVerifier for DirectoryCertificates {
    fn verify_server_cert(
        &self,
        shown: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verdict = self.chains.verify_server_cert(shown, intermediates, name, ocsp, now);
        // The library checks the dates first, so a certificate with one of these faults has not expired.
        let is_forgivable = matches!(
            verdict,
            Err(Error::InvalidCertificate(
                CertificateError::Other(_)
                    | CertificateError::UnknownIssuer
                    | CertificateError::NotValidForNameContext { .. }
            ))
        );
        if !is_forgivable || !self.pinned.iter().any(|pinned| pinned[..] == shown[..]) {
            return verdict;
        }
        match verify_server_name(&ParsedCertificate::try_from(shown)?, name) {
            Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext {
                presented, ..
            })) if presented.is_empty() => {}
            named => named?,
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        shown: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls12_signature(message, shown, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        shown: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls13_signature(message, shown, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chains.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rcgen::{BasicConstraints, Certificate, CertificateParams, IsCa, KeyPair, date_time_ymd};

    use super::*;

    fn self_signed(name: Option<&str>, last_year: i32) -> Certificate {
        let mut params = CertificateParams::new(Vec::from_iter(name.map(str::to_owned))).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.not_after = date_time_ymd(last_year, 1, 1);
        params.self_signed(&KeyPair::generate().unwrap()).unwrap()
    }

    #[test]
    fn a_pinned_certificate_counts_within_its_dates_and_names() {
        let host = ServerName::try_from("dc.test").unwrap();
        let now = UnixTime::since_unix_epoch(Duration::from_secs(1_800_000_000));
        for (name, last_year, is_accepted) in [
            (Some("dc.test"), 2040, true),
            (None, 2040, true),
            (Some("other.test"), 2040, false),
            (None, 2020, false),
        ] {
            let pinned = self_signed(name, last_year);
            let verifier = DirectoryCertificates::parse(&pinned.pem()).unwrap();
            let accepts =
                |shown: &Certificate| verifier.verify_server_cert(shown.der(), &[], &host, &[], now).is_ok();
            assert_eq!(accepts(&pinned), is_accepted, "{name:?} {last_year}");
            assert!(!accepts(&self_signed(name, last_year)));
        }
    }
}
