//! Connects with TLS that trusts only the CAs in `sslrootcert`.
//!
//! The driver always adds the public CAs, and takes no stream from its caller. So we make the TLS connection, and the
//! driver reaches it through a socket of this process.

use std::convert::identity;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_config::value::dsn_parts::{DsnParts, SSL_CERT, SSL_ROOT_CERT, SslMode};
use hellojohn_domain::runtime::rng::{self, OsRng};
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use sqlx::ConnectOptions as _;
use sqlx::error::BoxDynError;
use sqlx::postgres::{PgConnectOptions, PgConnection, PgSslMode};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, copy, split};
use tokio::net::{TcpStream, UnixListener};
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::dsn::{Dsn, load};

/// PostgreSQL manual, "Message Formats".
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];
/// How long a server may take no data. A restore's `COPY` can stall for much longer than a request waits.
const STALL_LIMIT: Duration = Duration::from_mins(5);

/// The relay of the connection ends when the driver or the server closes it.
pub(super) async fn connect(dsn: &Dsn, options: PgConnectOptions) -> sqlx::Result<PgConnection> {
    let server = open_tls(dsn, options.get_host(), options.get_port()).await?;
    // An abstract socket needs no writable directory. The driver adds the last part of the name.
    let directory = format!("\0hellojohn-{}", rng::uuid(&OsRng));
    let listener = UnixListener::bind(format!("{directory}/.s.PGSQL.{}", options.get_port()))?;
    let options = options.socket(directory).ssl_mode(PgSslMode::Disable);
    let (mut relay, mut connecting) = (Box::pin(relay(listener, server)), pin!(options.connect()));
    tokio::select! {
        connected = &mut connecting => {
            let connection = connected?;
            tokio::spawn(relay);
            Ok(connection)
        }
        ended = &mut relay => match ended {
            // With TLS 1.3, a server refuses a client's certificate only after the handshake.
            Err(error) if matches!(error.get_ref(), Some(inner) if inner.is::<rustls::Error>()) => Err(error.into()),
            // The driver still reads the server's last message, which says why.
            _ => connecting.await,
        },
    }
}

async fn open_tls(dsn: &Dsn, host: &str, port: u16) -> sqlx::Result<TlsStream<TcpStream>> {
    let (dsn, host) = (dsn.clone(), host.trim_matches(['[', ']']));
    let config = spawn_blocking(move || client_config(dsn.parts())).await;
    let config = config.map_err(BoxDynError::from).and_then(identity).map_err(sqlx::Error::Tls)?;
    let name = ServerName::try_from(host.to_owned()).map_err(|error| sqlx::Error::Tls(error.into()))?;
    let mut stream = TcpStream::connect((host, port)).await?;
    stream.set_nodelay(true)?;
    stream.write_all(&SSL_REQUEST).await?;
    if stream.read_u8().await? != b'S' {
        return Err(sqlx::Error::Tls("the server does not support TLS".into()));
    }
    Ok(TlsConnector::from(Arc::new(config)).connect(name, stream).await?)
}

/// Reads the files anew for each connection, so that they may be replaced.
fn client_config(parts: &DsnParts) -> Result<ClientConfig, BoxDynError> {
    let (mut roots, mut chain, mut key) = (RootCertStore::empty(), Vec::new(), None);
    for (parameter, path) in &parts.files {
        let pem = load(parameter, path)?;
        let bytes = pem.text.expose_bytes();
        match *parameter {
            SSL_ROOT_CERT => {
                for certificate in CertificateDer::pem_slice_iter(bytes) {
                    roots.add(certificate?)?;
                }
            }
            SSL_CERT => chain = CertificateDer::pem_slice_iter(bytes).collect::<Result<_, _>>()?,
            _ => key = Some(PrivateKeyDer::from_pem_slice(bytes)?),
        }
    }
    let builder = ClientConfig::builder_with_provider(default_provider().into())
        .with_safe_default_protocol_versions()?;
    let builder = if parts.ssl_mode == SslMode::VerifyFull {
        builder.with_root_certificates(roots)
    } else {
        let verifier = AnyServerName(
            WebPkiServerVerifier::builder_with_provider(Arc::new(roots), default_provider().into())
                .build()?,
        );
        builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier))
    };
    match key {
        Some(key) if !chain.is_empty() => Ok(builder.with_client_auth_cert(chain, key)?),
        None if chain.is_empty() => Ok(builder.with_no_client_auth()),
        _ => Err("sslcert and sslkey must be given together".into()),
    }
}

async fn relay(listener: UnixListener, server: TlsStream<TcpStream>) -> io::Result<()> {
    // Every process of the machine can reach an abstract socket.
    let mut driver = loop {
        let (stream, _) = listener.accept().await?;
        if stream.peer_cred()?.pid() == Some(std::process::id().cast_signed()) {
            break stream;
        }
    };
    drop(listener);
    let ((mut from_driver, mut to_driver), (mut from_server, mut to_server)) =
        (driver.split(), split(server));
    tokio::select! {
        // A server's last message counts more than a request that it no longer takes.
        biased;
        received = copy(&mut from_server, &mut to_driver) => received.map(drop),
        sent = copy_until_stalled(&mut from_driver, &mut to_server, STALL_LIMIT) => sent,
    }
}

/// While a write waits for a frozen server, nothing reads that the driver has closed the connection. So each write has a limit.
async fn copy_until_stalled(
    from: &mut (impl AsyncRead + Unpin),
    to: &mut (impl AsyncWrite + Unpin),
    limit: Duration,
) -> io::Result<()> {
    let mut buffer = vec![0_u8; 8192];
    loop {
        let length = from.read(&mut buffer).await?;
        if length == 0 {
            return Ok(());
        }
        timeout(limit, to.write_all(&buffer[..length])).await??;
        timeout(limit, to.flush()).await??;
    }
}

/// `verify-ca`: the certificate must come from one of the CAs, and may have any name or none.
#[derive(Debug)]
struct AnyServerName(Arc<WebPkiServerVerifier>);

impl ServerCertVerifier for AnyServerName {
    fn verify_server_cert(
        &self,
        shown: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        // The library checks the name last.
        match self.0.verify_server_cert(shown, intermediates, name, ocsp, now) {
            Err(rustls::Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) => Ok(ServerCertVerified::assertion()),
            verdict => verdict,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        shown: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.0.verify_tls12_signature(message, shown, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        shown: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.0.verify_tls13_signature(message, shown, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_relay_ends_when_the_server_takes_no_more_data() {
        let (request, limit) = (vec![7_u8; 20_000], Duration::from_millis(20));
        let mut received: Vec<u8> = Vec::new();
        copy_until_stalled(&mut request.as_slice(), &mut received, limit).await.unwrap();
        assert_eq!(received, request);

        let (mut to_server, _frozen) = tokio::io::duplex(64);
        let stalled = copy_until_stalled(&mut request.as_slice(), &mut to_server, limit).await;
        assert_eq!(stalled.unwrap_err().kind(), io::ErrorKind::TimedOut);
    }
}
