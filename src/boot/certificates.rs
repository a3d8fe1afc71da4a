//! Certificates that are replaced while the process runs: those of the peer connections and of the listeners.
//!
//! The files are read every few seconds. A file that cannot be used, such as a certificate whose key has not been
//! written yet, is logged once and read again later. The old certificates stay in use meanwhile.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use hellojohn_cluster::{ControlPlane, PeerPem};
use hellojohn_config::sections::cluster::{RaftTls, Security};
use hellojohn_config::value::pem::Pem;
use hellojohn_config::{Config, Secret};
use hellojohn_control::Timestamp;
use hellojohn_http::server::successor;

use super::grpc_tls::GrpcTls;
use super::tls::ServerTls;

/// How often the files are read.
pub(super) const EVERY: Duration = Duration::from_secs(2);
/// Longest time for one check, with the hand-over of the leadership.
pub(super) const LIMIT: Duration = Duration::from_secs(10);
/// A leader hands over this long before its certificate expires, because peers refuse an expired one.
const MARGIN: Duration = Duration::from_secs(60);

/// The certificates in use, and the settings that name their files.
pub(super) struct Certificates {
    plane: ControlPlane,
    peers: Option<Box<RaftTls>>,
    server: Option<(Pem, Pem, ServerTls)>,
    grpc: Option<GrpcTls>,
    state: Mutex<CertificatesInUse>,
}

/// What was read last and is in use.
#[derive(Default)]
struct CertificatesInUse {
    peers: Option<[Secret; 3]>,
    server: Option<[Secret; 2]>,
    /// Expiry of the certificate for which this node has already handed over.
    handed_over: Option<Timestamp>,
}

impl Certificates {
    /// Those that the configuration names.
    pub(super) fn new(
        config: &Config,
        plane: ControlPlane,
        server: Option<ServerTls>,
        grpc: Option<GrpcTls>,
    ) -> Self {
        let peers = config.cluster.embedded.as_ref().and_then(|embedded| match &embedded.security {
            Security::Tls(tls) => Some(tls.clone()),
            Security::LoopbackPlaintext | Security::AllowedPlaintext => None,
        });
        let server =
            config.server.tls().zip(server).map(|((cert, key), tls)| (cert.clone(), key.clone(), tls));
        let state = CertificatesInUse {
            peers: peers
                .as_ref()
                .map(|tls| [tls.cert.text.clone(), tls.key.text.clone(), tls.ca.text.clone()]),
            server: server.as_ref().map(|(cert, key, _)| [cert.text.clone(), key.text.clone()]),
            handed_over: None,
        };
        Self { plane, peers, server, grpc, state: Mutex::new(state) }
    }

    /// Reads the files once, and uses what is new.
    ///
    /// # Errors
    /// Why new files are not used; the old certificates stay in use.
    pub(super) async fn look(self: Arc<Self>) -> Result<(), String> {
        let looker = Arc::clone(&self);
        let (peers, server, grpc) = tokio::task::spawn_blocking(move || {
            (looker.renew_peers(), looker.renew_server(), looker.grpc.as_ref().map_or(Ok(()), GrpcTls::renew))
        })
        .await
        .map_err(|error| error.to_string())?;
        self.mind_the_end().await;
        peers.and(server).and(grpc)
    }

    fn renew_peers(&self) -> Result<(), String> {
        let Some(tls) = &self.peers else { return Ok(()) };
        let read = [
            reread("RAFT_TLS_CERT_FILE", &tls.cert)?,
            reread("RAFT_TLS_KEY_FILE", &tls.key)?,
            reread("RAFT_TLS_CA_FILE", &tls.ca)?,
        ];
        if self.state().peers.as_ref().is_some_and(|used| same(used, &read)) {
            return Ok(());
        }
        let [cert, key, ca] = &read;
        let pem = PeerPem {
            cert_pem: cert.expose().to_owned(),
            key_pem: key.expose().to_owned(),
            ca_pem: ca.expose().to_owned(),
            server_name: tls.server_name.clone(),
        };
        let ends = self.plane.node().renew_certificates(&pem).map_err(|error| error.to_string())?;
        tracing::info!(%ends, "new certificates for the peer connections are in use");
        self.state().peers = Some(read);
        Ok(())
    }

    fn renew_server(&self) -> Result<(), String> {
        let Some((cert, key, tls)) = &self.server else { return Ok(()) };
        let read = [reread("SERVER_TLS_CERT_FILE", cert)?, reread("SERVER_TLS_KEY_FILE", key)?];
        if self.state().server.as_ref().is_some_and(|used| same(used, &read)) {
            return Ok(());
        }
        tls.renew(&read[0], &read[1]).map_err(|error| error.to_string())?;
        tracing::info!("new certificates for the public listener are in use");
        self.state().server = Some(read);
        Ok(())
    }

    /// Hands the leadership over before this node's certificate expires, once for each certificate.
    async fn mind_the_end(&self) {
        let Some(ends) = self.plane.node().certificate_ends() else { return };
        let near = self.plane.now().plus(MARGIN) >= ends;
        if !near || self.state().handed_over == Some(ends) || self.plane.node().check_writable().is_err() {
            return;
        }
        tracing::error!(%ends, "the certificate for the peer connections expires; this node hands over the leadership");
        match successor::hand_over(&self.plane).await {
            Ok(_) => self.state().handed_over = Some(ends),
            // The next check tries again.
            Err(error) => tracing::error!(%error, "the leadership could not be handed over"),
        }
    }

    fn state(&self) -> std::sync::MutexGuard<'_, CertificatesInUse> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) fn reread(setting: &str, pem: &Pem) -> Result<Secret, String> {
    pem.source
        .load(pem.kind)
        .map(|pem| pem.text)
        .map_err(|invalid| format!("{setting}: {}; {}", invalid.reason, invalid.remedy))
}

pub(super) fn same<const N: usize>(a: &[Secret; N], b: &[Secret; N]) -> bool {
    a.iter().zip(b).all(|(a, b)| a.expose() == b.expose())
}
