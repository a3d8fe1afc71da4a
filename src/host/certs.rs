//! `hellojohn cluster certs`: a private CA and one certificate a node.
//!
//! A node certificate is P-256, for serverAuth and clientAuth. Its SAN is the node's name, and other names only on
//! request. A CA that is in the directory already is used again, so that nodes can be added later. Key files are
//! created with mode 0600, and keys are never printed.

use std::collections::BTreeSet;
use std::fs::Permissions;
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hellojohn_config::value::pem_reader::{PemKind, read_pem};
use hellojohn_control::Timestamp;
use hellojohn_domain::runtime::clock::Clock;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256,
};
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, DnsName, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use time::OffsetDateTime;
use zeroize::Zeroizing;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Validity of the CA.
const CA_VALIDITY: Duration = DAY.saturating_mul(3653);

/// Validity of a node certificate: the longest that common TLS stacks take.
const NODE_VALIDITY: Duration = DAY.saturating_mul(825);

/// Certificates begin this long before now, for machines whose clocks lag.
const BACKDATED: Duration = Duration::from_secs(60 * 60);

/// Most names in one call.
const MAX_NODES: usize = 100;

const CA_CERT: &str = "ca.pem";
const CA_KEY: &str = "ca-key.pem";

/// How certificates are made.
#[derive(Debug, Clone, Default)]
pub struct CertificateOptions {
    /// Replace certificates of the named nodes that exist. The CA is never replaced.
    pub overwrite: bool,
    /// DNS names beside the node's own in every certificate, such as `RAFT_TLS_SERVER_NAME`.
    pub extra_sans: Vec<String>,
}

/// Why certificates were not made.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// A node or extra name that no certificate or file can carry.
    #[error("{name:?} cannot be a certificate's name: {reason}")]
    Name {
        /// The name.
        name: String,
        /// What is wrong with it.
        reason: &'static str,
    },
    /// A file exists already.
    #[error("{} exists; remove it or ask to overwrite", .path.display())]
    Exists {
        /// The file.
        path: PathBuf,
    },
    /// The CA in the directory cannot be used.
    #[error("the CA in {}: {reason}", .dir.display())]
    Ca {
        /// The directory.
        dir: PathBuf,
        /// What is wrong with it.
        reason: String,
    },
    /// A file could not be read or written.
    #[error("{}: {source}", .path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// What happened.
        source: io::Error,
    },
    /// The certificate could not be made.
    #[error("certificate of {name}: {source}")]
    Certificate {
        /// For whom.
        name: String,
        /// What happened.
        source: rcgen::Error,
    },
}

/// Makes a certificate and key for each of `nodes` in `dir`, and a CA if there is none. Nothing is written
/// if any of the files exists and may not be overwritten. Returns the files written.
pub fn generate(
    dir: &Path,
    nodes: &[String],
    options: &CertificateOptions,
    clock: &dyn Clock,
) -> Result<Vec<PathBuf>, CertificateError> {
    check_names(nodes, &options.extra_sans)?;
    if !options.overwrite {
        for name in nodes.iter().flat_map(|node| files_of(node)) {
            refuse_existing(&dir.join(name))?;
        }
    }
    std::fs::create_dir_all(dir).map_err(|source| CertificateError::Io { path: dir.to_owned(), source })?;

    let now = clock.now();
    let mut written = Vec::new();
    let issuer = match existing_ca(dir)? {
        Some(issuer) => issuer,
        None => new_ca(dir, now, &mut written)?,
    };
    for node in nodes {
        let failed = |source| CertificateError::Certificate { name: node.clone(), source };
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(failed)?;
        let params = node_params(node, &options.extra_sans, now).map_err(failed)?;
        let certificate = params.signed_by(&key, &issuer).map_err(failed)?;
        let [cert_file, key_file] = files_of(node);
        let place = if options.overwrite { IfExists::Replace } else { IfExists::New };
        write(dir, &key_file, &key.serialize_pem(), FileReader::Owner, place, &mut written)?;
        write(dir, &cert_file, &certificate.pem(), FileReader::Anybody, place, &mut written)?;
    }
    sync_dir(dir)?;
    Ok(written)
}

fn files_of(node: &str) -> [String; 2] {
    [format!("{node}.pem"), format!("{node}-key.pem")]
}

/// A node name becomes a SAN and a file name, and two nodes must not share a file (`a-key` and the key of
/// `a`, or `ca`).
fn check_names(nodes: &[String], extra_sans: &[String]) -> Result<(), CertificateError> {
    let refused = |name: &str, reason| Err(CertificateError::Name { name: name.to_owned(), reason });
    if nodes.len() > MAX_NODES || extra_sans.len() > MAX_NODES {
        return refused("…", "more than 100 names in one call");
    }
    for name in nodes.iter().chain(extra_sans) {
        if DnsName::try_from(name.as_str()).is_err() {
            return refused(name, "not a DNS name");
        }
    }
    let mut files = BTreeSet::from([CA_CERT.to_owned(), CA_KEY.to_owned()]);
    for node in nodes {
        for file in files_of(node) {
            if !files.insert(file) {
                return refused(node, "its files would be those of another node or of the CA");
            }
        }
    }
    Ok(())
}

fn new_ca(
    dir: &Path,
    now: Timestamp,
    written: &mut Vec<PathBuf>,
) -> Result<Issuer<'static, KeyPair>, CertificateError> {
    let failed = |source| CertificateError::Certificate { name: "the CA".to_owned(), source };
    let mut params = CertificateParams::default();
    params.distinguished_name = named("hellojohn development CA");
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    (params.not_before, params.not_after) = validity(now, CA_VALIDITY);
    let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(failed)?;
    let certificate = params.self_signed(&key).map_err(failed)?;
    // The key is written first: a certificate without a key means that the CA's key is kept elsewhere.
    write(dir, CA_KEY, &key.serialize_pem(), FileReader::Owner, IfExists::New, written)?;
    write(dir, CA_CERT, &certificate.pem(), FileReader::Anybody, IfExists::New, written)?;
    Ok(Issuer::new(params, key))
}

fn existing_ca(dir: &Path) -> Result<Option<Issuer<'static, KeyPair>>, CertificateError> {
    let refused = |reason: String| CertificateError::Ca { dir: dir.to_owned(), reason };
    let (cert, key) = match (read(&dir.join(CA_CERT))?, read(&dir.join(CA_KEY))?) {
        (None, None) => return Ok(None),
        (Some(_), None) => {
            return Err(refused(format!(
                "{CA_KEY} is missing; nodes can only be added where the CA's key is"
            )));
        }
        (None, Some(_)) => return Err(refused(format!("{CA_CERT} is missing beside {CA_KEY}"))),
        (Some(cert), Some(key)) => (cert, key),
    };
    let plain = |file: &[u8], name, kind| {
        read_pem(file, kind).map_err(|fault| refused(format!("{name} {fault}; {}", fault.remedy())))
    };
    let cert = plain(&cert, CA_CERT, PemKind::Certificates)?;
    let key = plain(&key, CA_KEY, PemKind::PrivateKey)?;
    let der = CertificateDer::from_pem_slice(cert.as_bytes())
        .map_err(|error| refused(format!("{CA_CERT} is not a certificate ({error})")))?;
    let secret = PrivateKeyDer::from_pem_slice(key.as_bytes())
        .map_err(|error| refused(format!("{CA_KEY} is not a private key ({error})")))?;
    CertifiedKey::from_der(vec![der.clone()], secret, &default_provider())
        .map_err(|error| refused(format!("{CA_KEY} is not the key of {CA_CERT} ({error})")))?;
    let pair = KeyPair::from_pem(&key).map_err(|error| refused(format!("{CA_KEY}: {error}")))?;
    let issuer =
        Issuer::from_ca_cert_der(&der, pair).map_err(|error| refused(format!("{CA_CERT}: {error}")))?;
    Ok(Some(issuer))
}

fn node_params(node: &str, extra_sans: &[String], now: Timestamp) -> Result<CertificateParams, rcgen::Error> {
    let names: BTreeSet<&str> = std::iter::once(node).chain(extra_sans.iter().map(String::as_str)).collect();
    let mut params = CertificateParams::new(names.into_iter().map(str::to_owned).collect::<Vec<_>>())?;
    params.distinguished_name = named(node);
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    params.use_authority_key_identifier_extension = true;
    (params.not_before, params.not_after) = validity(now, NODE_VALIDITY);
    Ok(params)
}

fn named(common_name: &str) -> DistinguishedName {
    let mut name = DistinguishedName::new();
    name.push(DnType::CommonName, common_name);
    name
}

fn validity(now: Timestamp, lasts: Duration) -> (OffsetDateTime, OffsetDateTime) {
    let now = OffsetDateTime::UNIX_EPOCH.saturating_add(time::Duration::seconds(now.secs()));
    (now - BACKDATED, now + lasts)
}

/// Who may read a file.
#[derive(Debug, Clone, Copy)]
enum FileReader {
    Owner,
    Anybody,
}

/// Whether a file may take the place of another.
#[derive(Debug, Clone, Copy)]
enum IfExists {
    New,
    Replace,
}

/// Writes a new file and renames it, so that the file is complete, durable and readable by `reader` only.
fn write(
    dir: &Path,
    name: &str,
    text: &str,
    reader: FileReader,
    place: IfExists,
    written: &mut Vec<PathBuf>,
) -> Result<(), CertificateError> {
    let path = dir.join(name);
    let failed = |source| CertificateError::Io { path: path.clone(), source };
    // Made with mode 0600.
    let mut file = tempfile::NamedTempFile::new_in(dir).map_err(failed)?;
    file.write_all(text.as_bytes()).map_err(failed)?;
    match reader {
        FileReader::Owner => {}
        FileReader::Anybody => {
            file.as_file().set_permissions(Permissions::from_mode(0o644)).map_err(failed)?;
        }
    }
    file.as_file().sync_all().map_err(failed)?;
    let persisted = match place {
        IfExists::New => file.persist_noclobber(&path),
        IfExists::Replace => file.persist(&path),
    };
    match persisted {
        Ok(_) => {
            written.push(path);
            Ok(())
        }
        Err(error) if error.error.kind() == io::ErrorKind::AlreadyExists => {
            Err(CertificateError::Exists { path })
        }
        Err(error) => Err(failed(error.error)),
    }
}

fn refuse_existing(path: &Path) -> Result<(), CertificateError> {
    match path.try_exists() {
        Ok(false) => Ok(()),
        Ok(true) => Err(CertificateError::Exists { path: path.to_owned() }),
        Err(source) => Err(CertificateError::Io { path: path.to_owned(), source }),
    }
}

fn read(path: &Path) -> Result<Option<Zeroizing<Vec<u8>>>, CertificateError> {
    match std::fs::read(path) {
        Ok(file) => Ok(Some(Zeroizing::new(file))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(source) => Err(CertificateError::Io { path: path.to_owned(), source }),
    }
}

fn sync_dir(dir: &Path) -> Result<(), CertificateError> {
    std::fs::File::open(dir)
        .and_then(|opened| opened.sync_all())
        .map_err(|source| CertificateError::Io { path: dir.to_owned(), source })
}

#[cfg(test)]
mod tests;
