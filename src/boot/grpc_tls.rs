//! TLS and mutual TLS of the gRPC listener (`GRPC_TLS_*`).

use std::sync::{Arc, Mutex, PoisonError};

use arc_swap::ArcSwap;
use hellojohn_config::value::pem::Pem;
use hellojohn_config::{Config, Secret};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, RootCertStore, ServerConfig, SignatureScheme};

use super::BootError;
use super::certificates::{reread, same};
use super::tls::{ServerTls, TlsError};

/// The listener's TLS, and the files that it is made of.
pub(super) struct GrpcTls {
    tls: ServerTls,
    verifier: Arc<RenewableVerifier>,
    cert: Pem,
    key: Pem,
    client_ca: Option<Pem>,
    /// The texts of these three.
    in_use: Mutex<[Secret; 3]>,
}

impl GrpcTls {
    /// As configured; `None` for plain HTTP/2.
    pub(super) fn of(config: &Config) -> Result<Option<Self>, BootError> {
        let grpc = &config.grpc;
        let Some((cert, key)) = grpc.tls_cert_file.clone().zip(grpc.tls_key_file.clone()) else {
            return Ok(None);
        };
        let client_ca = grpc.tls_client_ca_file.clone();
        let authorities = client_ca.as_ref().map(|pem| pem.text.clone());
        let verifier = Arc::new(RenewableVerifier(ArcSwap::from_pointee(verifier_of(authorities.as_ref())?)));
        let tls = ServerTls::with_verifier(
            "GRPC",
            &cert.text,
            &key.text,
            Arc::<RenewableVerifier>::clone(&verifier),
        )?;
        let in_use = [cert.text.clone(), key.text.clone(), authorities.unwrap_or_else(|| Secret::new(""))];
        Ok(Some(Self { tls, verifier, cert, key, client_ca, in_use: Mutex::new(in_use) }))
    }

    pub(super) fn config(&self) -> Arc<ServerConfig> {
        self.tls.config()
    }

    /// Reads the files, and uses them for new connections if they have changed. On an error the old ones stay.
    pub(super) fn renew(&self) -> Result<(), String> {
        let authorities =
            self.client_ca.as_ref().map(|pem| reread("GRPC_TLS_CLIENT_CA_FILE", pem)).transpose()?;
        let read = [
            reread("GRPC_TLS_CERT_FILE", &self.cert)?,
            reread("GRPC_TLS_KEY_FILE", &self.key)?,
            authorities.clone().unwrap_or_else(|| Secret::new("")),
        ];
        let mut in_use = self.in_use.lock().unwrap_or_else(PoisonError::into_inner);
        if same(&read, &in_use) {
            return Ok(());
        }
        let verifier = verifier_of(authorities.as_ref()).map_err(|error| error.to_string())?;
        self.tls.renew(&read[0], &read[1]).map_err(|error| error.to_string())?;
        self.verifier.0.store(Arc::new(verifier));
        tracing::info!("new certificates for the gRPC listener are in use");
        *in_use = read;
        Ok(())
    }
}

fn verifier_of(authorities: Option<&Secret>) -> Result<Arc<dyn ClientCertVerifier>, TlsError> {
    let Some(authorities) = authorities else { return Ok(WebPkiClientVerifier::no_client_auth()) };
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(authorities.expose_bytes()) {
        roots.add(certificate.map_err(|_| TlsError::ClientCa)?).map_err(|_| TlsError::ClientCa)?;
    }
    WebPkiClientVerifier::builder_with_provider(Arc::new(roots), default_provider().into())
        .build()
        .map_err(|_| TlsError::ClientCa)
}

/// rustls fixes a listener's verifier at its start. This one asks the verifier of the newest CAs.
#[derive(Debug)]
struct RenewableVerifier(ArcSwap<Arc<dyn ClientCertVerifier>>);

impl ClientCertVerifier for RenewableVerifier {
    fn offer_client_auth(&self) -> bool {
        self.0.load().offer_client_auth()
    }

    /// Without hints, a caller sends the certificate that it has.
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        self.0.load().verify_client_cert(end_entity, intermediates, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.0.load().verify_tls12_signature(message, cert, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.0.load().verify_tls13_signature(message, cert, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.load().supported_verify_schemes()
    }
}
