//! Reads certificates or a private key out of a PEM file as operators save it (RFC 7468).
//!
//! Editors, shells and consoles write such files with a byte-order mark, in UTF-16, with comments in any encoding,
//! without a line end between two certificates, or as one line for an environment variable. TLS libraries skip
//! certificates in them without an error. This reader returns plain PEM, which all libraries read alike, or an error.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use zeroize::{Zeroize as _, Zeroizing};

const BEGIN: &[u8] = b"-----BEGIN ";
const END: &[u8] = b"-----END ";
const DASHES: &[u8] = b"-----";

/// Characters in a line of Base64.
const LINE: usize = 64;

/// What is wanted of a PEM file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PemKind {
    /// One or more certificates.
    Certificates,
    /// An unencrypted private key.
    PrivateKey,
}

/// Why a file does not give what is wanted. Continues the name of the file; repeats none of its content but labels.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PemFault {
    /// No certificate.
    #[error("holds no certificate in PEM form")]
    NoCertificate,
    /// No private key.
    #[error("holds no private key in PEM form")]
    NoPrivateKey,
    /// A private key behind a passphrase.
    #[error("holds an encrypted private key")]
    Encrypted,
    /// A certificate or key in a form that TLS libraries do not read.
    #[error("holds a {label} in line {line}, a form that is not read")]
    Foreign {
        /// What it calls itself.
        label: String,
        /// Where it begins.
        line: usize,
    },
    /// The end is missing, or is that of something else.
    #[error("is cut short: the section that begins in line {0} has no end")]
    Cut(usize),
    /// Other characters than those of Base64.
    #[error("is damaged: the section that begins in line {0} is not Base64")]
    Damaged(usize),
}

impl PemFault {
    /// What to do.
    pub fn remedy(&self) -> &'static str {
        match self {
            Self::NoCertificate => {
                "give the certificate as path of a PEM file or as PEM text; 'openssl x509 -inform der' and 'openssl \
                 pkcs12' make PEM of other files"
            }
            Self::NoPrivateKey => {
                "give the private key as path of a PEM or DER file, or as PEM text; 'openssl pkcs12 -nodes' makes PEM \
                 of other files"
            }
            Self::Encrypted => {
                "give it without a passphrase, readable by this process only; 'openssl pkey' takes the passphrase off"
            }
            Self::Foreign { .. } => "write it anew with 'openssl x509' or 'openssl pkey'",
            Self::Cut(_) | Self::Damaged(_) => "copy the whole file again from where it was made",
        }
    }
}

/// The certificates, or the first private key, of a file, as plain PEM. A file with a certificate that cannot be read
/// is refused as a whole.
pub fn read_pem(file: &[u8], kind: PemKind) -> Result<Zeroizing<String>, PemFault> {
    let decoded = from_utf16(file).or_else(|| from_der(file, kind));
    let file = decoded.as_ref().map_or(file, |decoded| decoded.as_slice());
    let sections = Sections { rest: file, line: 1 };
    // Reserve all space at once: a growing text leaves copies of a key in memory.
    let text = Zeroizing::new(String::with_capacity(2 * file.len()));
    match kind {
        PemKind::Certificates => certificates(sections, text),
        PemKind::PrivateKey => private_key(sections, text),
    }
}

fn certificates(sections: Sections<'_>, mut text: Zeroizing<String>) -> Result<Zeroizing<String>, PemFault> {
    for section in sections {
        let section = section?;
        if section.label == b"CERTIFICATE" {
            let written = section.write(&mut text)?;
            CertificateDer::from_pem_slice(written).map_err(|_| PemFault::Damaged(section.line))?;
        } else if section.label.ends_with(b" CERTIFICATE") {
            return Err(section.foreign());
        }
    }
    if text.is_empty() { Err(PemFault::NoCertificate) } else { Ok(text) }
}

fn private_key(sections: Sections<'_>, mut text: Zeroizing<String>) -> Result<Zeroizing<String>, PemFault> {
    let mut unusable = None;
    for section in sections {
        let section = section?;
        match section.label {
            b"PRIVATE KEY" | b"RSA PRIVATE KEY" | b"EC PRIVATE KEY" => {
                // RFC 1421 section 4.6.1.1, as OpenSSL wrote it before PKCS #8.
                if find(section.body, b"Proc-Type:").is_some() {
                    unusable = Some(PemFault::Encrypted);
                    continue;
                }
                let written = section.write(&mut text)?;
                let mut key =
                    PrivateKeyDer::from_pem_slice(written).map_err(|_| PemFault::Damaged(section.line))?;
                key.zeroize();
                return Ok(text);
            }
            b"ENCRYPTED PRIVATE KEY" => unusable = Some(PemFault::Encrypted),
            other if other.ends_with(b" PRIVATE KEY") => unusable = Some(section.foreign()),
            _ => {}
        }
    }
    Err(unusable.unwrap_or(PemFault::NoPrivateKey))
}

/// What stands between two marks.
struct Section<'a> {
    label: &'a [u8],
    body: &'a [u8],
    line: usize,
}

impl Section<'_> {
    /// Adds the section to `text` in the strict form of RFC 7468 section 3, and gives what was added.
    fn write<'t>(&self, text: &'t mut String) -> Result<&'t [u8], PemFault> {
        let start = text.len();
        let label = String::from_utf8_lossy(self.label);
        text.extend(["-----BEGIN ", &label, "-----"]);
        let (mut written, mut body) = (0_usize, self.body);
        while let Some((byte, rest)) = body.split_first() {
            body = rest;
            match (byte, rest.first()) {
                (b' ' | b'\t' | b'\r' | b'\n', _) => {}
                // A line end as an environment variable may have it.
                (b'\\', Some(b'n' | b'r')) => body = rest.get(1..).unwrap_or_default(),
                (b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'+' | b'/' | b'=', _) => {
                    if written.is_multiple_of(LINE) {
                        text.push('\n');
                    }
                    text.push(char::from(*byte));
                    written += 1;
                }
                _ => return Err(PemFault::Damaged(self.line)),
            }
        }
        if written == 0 {
            return Err(PemFault::Damaged(self.line));
        }
        text.extend(["\n-----END ", &label, "-----\n"]);
        Ok(text.as_bytes().get(start..).unwrap_or_default())
    }

    fn foreign(&self) -> PemFault {
        PemFault::Foreign { label: String::from_utf8_lossy(self.label).into_owned(), line: self.line }
    }
}

/// The sections of a file, wherever in a line they begin.
struct Sections<'a> {
    rest: &'a [u8],
    line: usize,
}

impl<'a> Iterator for Sections<'a> {
    type Item = Result<Section<'a>, PemFault>;

    fn next(&mut self) -> Option<Self::Item> {
        let (before, section) = split(self.rest, BEGIN)?;
        self.line += line_ends(before);
        let line = self.line;
        let whole = split(section, DASHES).and_then(|(label, section)| {
            let (body, end) = split(section, END)?;
            let (end_label, rest) = split(end, DASHES)?;
            (label == end_label && find(body, BEGIN).is_none()).then_some((label, body, rest))
        });
        let Some((label, body, rest)) = whole else {
            self.rest = &[];
            return Some(Err(PemFault::Cut(line)));
        };
        self.line += line_ends(body);
        self.rest = rest;
        Some(Ok(Section { label, body, line }))
    }
}

fn find(text: &[u8], mark: &[u8]) -> Option<usize> {
    text.windows(mark.len()).position(|window| window == mark)
}

/// What stands before the first `mark` and after it.
fn split<'a>(text: &'a [u8], mark: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let (before, found) = text.split_at_checked(find(text, mark)?)?;
    Some((before, found.get(mark.len()..)?))
}

fn line_ends(text: &[u8]) -> usize {
    text.iter().filter(|byte| **byte == b'\n').count()
}

/// A private key in DER, as JDBC wants it and cloud consoles therefore hand it out.
fn from_der(file: &[u8], kind: PemKind) -> Option<Zeroizing<Vec<u8>>> {
    if kind != PemKind::PrivateKey || find(file, BEGIN).is_some() {
        return None;
    }
    let label = match PrivateKeyDer::try_from(file).ok()? {
        PrivateKeyDer::Pkcs1(_) => "RSA PRIVATE KEY",
        PrivateKeyDer::Sec1(_) => "EC PRIVATE KEY",
        _ => "PRIVATE KEY",
    };
    let body = Zeroizing::new(STANDARD.encode(file));
    let parts = [BEGIN, label.as_bytes(), DASHES, body.as_bytes(), END, label.as_bytes(), DASHES];
    Some(Zeroizing::new(parts.concat()))
}

/// A file that begins with the byte-order mark of UTF-16, as `>` of Windows PowerShell writes it. What is not ASCII
/// can only be a comment.
fn from_utf16(file: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
    let unit: fn([u8; 2]) -> u16 = match file {
        [0xff, 0xfe, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] => u16::from_be_bytes,
        _ => return None,
    };
    let (pairs, _) = file.as_chunks::<2>();
    Some(Zeroizing::new(pairs.iter().map(|pair| u8::try_from(unit(*pair)).unwrap_or(b'?')).collect()))
}

#[cfg(test)]
mod tests;
