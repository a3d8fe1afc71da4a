//! A proxy that understands the messages of a Raft link and can lose some of them, or start a fault at one.
//!
//! Bytes inside TLS cannot be left out without ending the connection, so this one stands in the middle with the
//! certificates of both nodes, which the drill made. The first frame each way is the hello and always passes.
//! Layout of a frame: four bytes of length, then so many bytes (`raft/src/network/frame.rs`).

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use super::links::Links;
use super::proxy::{LinkDirection, ProxiedLink, Proxy, connect, read_and_deliver};
use crate::cluster::settings::name;
use crate::dice::Dice;

const HANDSHAKE: Duration = Duration::from_secs(5);
/// The protocol that both ends insist on.
const ALPN: &[u8] = b"hellojohn-peer/1";
/// As large as the product's own limit.
const MAX_FRAME: usize = 64 * 1024 * 1024;

/// Both ends of TLS in the middle, for the connections of one node to another.
#[derive(Clone)]
struct TlsEnds {
    near: TlsAcceptor,
    far: TlsConnector,
    name: ServerName<'static>,
}

/// One proxy for all links to a node, which must have the same addresses. The hello tells who has dialled, so all
/// nodes can have the same `CLUSTER_NODES`, which adding a member needs. `certificates` is their directory.
pub async fn proxy(to_node: Vec<ProxiedLink>, links: &Links, certificates: &Path) -> Result<Proxy, String> {
    let first = to_node.first().ok_or("a proxy needs a link")?.clone();
    let with_ends = |link: ProxiedLink| Ok((ends(&link, certificates)?, link));
    let senders: Arc<[(TlsEnds, ProxiedLink)]> =
        to_node.into_iter().map(with_ends).collect::<Result<_, String>>()?;
    let (links, mut connection) = (links.clone(), 1);
    Proxy::start(&first, move |stream| {
        connection += 1;
        carry(stream, Arc::clone(&senders), links.clone(), connection).map(drop)
    })
    .await
}

fn ends(link: &ProxiedLink, certificates: &Path) -> Result<TlsEnds, String> {
    let node = |number: usize| name(number).to_owned();
    let failed = |what: &str, error: String| format!("{what} in {}: {error}", certificates.display());
    let read = |name: String| {
        let (cert, key) =
            (certificates.join(format!("{name}.pem")), certificates.join(format!("{name}-key.pem")));
        let chain: Result<Vec<CertificateDer<'static>>, _> =
            CertificateDer::pem_file_iter(cert).and_then(Iterator::collect);
        let chain = chain.map_err(|error| failed(&name, error.to_string()))?;
        let key = PrivateKeyDer::from_pem_file(key).map_err(|error| failed(&name, error.to_string()))?;
        Ok::<_, String>((chain, key))
    };
    let mut roots = RootCertStore::empty();
    let ca = CertificateDer::from_pem_file(certificates.join("ca.pem"))
        .map_err(|error| failed("ca.pem", error.to_string()))?;
    roots.add(ca).map_err(|error| failed("ca.pem", error.to_string()))?;
    // Towards the dialling node this is the dialled one, and the other way round.
    let (chain, key) = read(node(link.to))?;
    let mut near = ServerConfig::builder_with_provider(default_provider().into())
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?
        .with_no_client_auth()
        .with_single_cert(chain, key)
        .map_err(|error| failed(&node(link.to), error.to_string()))?;
    let (chain, key) = read(node(link.from))?;
    let mut far = ClientConfig::builder_with_provider(default_provider().into())
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?
        .with_root_certificates(roots)
        .with_client_auth_cert(chain, key)
        .map_err(|error| failed(&node(link.from), error.to_string()))?;
    near.alpn_protocols = vec![ALPN.to_vec()];
    far.alpn_protocols = vec![ALPN.to_vec()];
    let name = ServerName::try_from(node(link.to)).map_err(|error| error.to_string())?;
    Ok(TlsEnds { near: TlsAcceptor::from(Arc::new(near)), far: TlsConnector::from(Arc::new(far)), name })
}

/// `None` if the connection ends before it has reached the other node.
async fn carry(
    near: TcpStream,
    senders: Arc<[(TlsEnds, ProxiedLink)]>,
    links: Links,
    seed: u64,
) -> Option<()> {
    let _as_it_is = near.set_nodelay(true);
    let mut near = timeout(HANDSHAKE, senders.first()?.0.near.accept(near)).await.ok()?.ok()?;
    let hello = timeout(HANDSHAKE, read_frame(&mut near)).await.ok()??;
    let said: Value = serde_json::from_slice(hello.get(9..)?).ok()?;
    let (ends, link) = senders.iter().find(|(_, link)| said.get("from") == Some(&name(link.from).into()))?;
    let far = connect(link, &links).await?;
    let far = timeout(HANDSHAKE, ends.far.connect(ends.name.clone(), far)).await.ok()?.ok()?;
    let (near_in, near_out) = tokio::io::split(near);
    let (far_in, far_out) = tokio::io::split(far);
    let there = LinkDirection { links: links.clone(), from: link.from, to: link.to, dialled: true };
    let back = LinkDirection { links, from: link.to, to: link.from, dialled: false };
    tokio::select! {
        () = pump(hello.as_slice().chain(near_in), far_out, there, Dice::new(seed)) => {}
        () = pump(far_in, near_out, back, Dice::new(!seed)) => {}
    }
    Some(())
}

async fn pump<R, W>(mut from: R, to: W, way: LinkDirection, mut dice: Dice)
where
    R: AsyncRead + Unpin,
    W: AsyncWrite + Unpin,
{
    let (mut inlet, delivery) = way.open(to, dice.clone());
    let read = async move {
        let mut is_hello = true;
        while let Some(frame) = read_frame(&mut from).await {
            let lost = !is_hello && dice.chance(way.links.now().lost_messages(way.dialled));
            is_hello = false;
            if lost {
                way.links.strike();
            } else if !inlet.send(&frame, way.links.inspect(way.from, &frame)).await {
                return;
            }
        }
    };
    read_and_deliver(read, delivery).await;
}

async fn read_frame<R: AsyncRead + Unpin>(from: &mut R) -> Option<Vec<u8>> {
    let length = from.read_u32().await.ok()?;
    let body = usize::try_from(length).ok().filter(|body| *body <= MAX_FRAME)?;
    let mut frame = length.to_be_bytes().to_vec();
    frame.resize(4 + body, 0);
    from.read_exact(frame.get_mut(4..)?).await.ok()?;
    Some(frame)
}
