//! Certificates and keys, given as a path or as inline PEM text.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use super::pem_reader::{PemKind, read_pem};
use super::{Invalid, path, quoted};
use crate::secret::Secret;
use crate::setting::{PEM_MARK, RawValue};

/// Largest PEM file that is read, in bytes.
const MAX_PEM: u64 = 1 << 20;

/// Where PEM text is; a value that contains `-----BEGIN` is the text itself.
#[derive(Debug, Clone)]
pub enum PemSource {
    /// The setting holds the text.
    Inline(Secret),
    /// The setting names a file, which may be replaced while the process runs.
    File(PathBuf),
}

/// What was read of a PEM text.
#[derive(Debug, Clone)]
pub struct Pem {
    /// Plain PEM with nothing but what was wanted.
    pub text: Secret,
    /// Where it came from, to read it again when certificates rotate.
    pub source: PemSource,
    /// What it must hold, also after a rotation.
    pub kind: PemKind,
}

impl PemSource {
    /// Reads what is wanted. Whether a certificate is valid, and a key fits it, is seen where they are used.
    pub fn load(&self, kind: PemKind) -> Result<Pem, Invalid> {
        let read = match self {
            PemSource::Inline(text) => read_pem(text.expose_bytes(), kind),
            PemSource::File(path) => read_pem(&read(path)?, kind),
        };
        let text = read.map_err(|fault| Invalid::new(format!("{} {fault}", self.place()), fault.remedy()))?;
        Ok(Pem { text: Secret::from(text), source: self.clone(), kind })
    }

    fn place(&self) -> String {
        match self {
            PemSource::Inline(_) => "the inline PEM".to_owned(),
            PemSource::File(path) => quoted(&path.to_string_lossy()),
        }
    }
}

fn read(path: &Path) -> Result<Zeroizing<Vec<u8>>, Invalid> {
    let shown = quoted(&path.to_string_lossy());
    let mut bytes = Zeroizing::new(Vec::new());
    let read = File::open(path).and_then(|file| file.take(MAX_PEM + 1).read_to_end(&mut bytes));
    match read {
        Ok(length) if u64::try_from(length).is_ok_and(|length| length <= MAX_PEM) => Ok(bytes),
        Ok(_) => Err(Invalid::new(format!("{shown} is larger than 1 MiB"), "give a PEM file")),
        Err(error) => Err(Invalid::new(
            format!("cannot read {shown}: {error}"),
            "give the path of a PEM file that this process may read",
        )),
    }
}

/// A path or inline PEM; nothing is read yet.
pub(crate) fn source(raw: &RawValue) -> Result<PemSource, Invalid> {
    // Inline text keeps its line breaks, so the surrounding spaces are all that may go.
    let text = raw.text()?;
    if text.contains(PEM_MARK) {
        return Ok(PemSource::Inline(Secret::new(text)));
    }
    path(raw).map(PemSource::File)
}

/// The certificates of a setting's text, for the command line.
///
/// # Errors
/// What is wrong with the text or the file.
pub fn read_certificates(text: &str) -> Result<Pem, Invalid> {
    certificates(&RawValue::Text(text.to_owned()))
}

/// Certificates, read at once.
pub(crate) fn certificates(raw: &RawValue) -> Result<Pem, Invalid> {
    source(raw)?.load(PemKind::Certificates)
}

/// A private key, read at once.
pub(crate) fn private_key(raw: &RawValue) -> Result<Pem, Invalid> {
    source(raw)?.load(PemKind::PrivateKey)
}
