//! Computes and checks digests of the form `sha256:HEX`.

use sha2::{Digest, Sha256};
use std::io::{self, Read};

pub(crate) fn of(bytes: impl AsRef<[u8]>) -> String {
    format!("sha256:{}", hex::encode(Sha256::digest(bytes)))
}

/// Returns the digits of `digest`, which are safe as a file's name. Its prefix is optional.
pub(crate) fn digits(digest: &str) -> io::Result<&str> {
    let digits = digest.strip_prefix("sha256:").unwrap_or(digest);
    if digits.len() == 64
        && digits
            .bytes()
            .all(|it| matches!(it, b'0'..=b'9' | b'a'..=b'f'))
    {
        Ok(digits)
    } else {
        Err(io::Error::other(format!(
            "`{digest:.80}` is not a SHA-256 digest"
        )))
    }
}

pub(crate) fn verify(found: &str, expected: &str) -> io::Result<()> {
    let (found, expected) = (digits(found)?, digits(expected)?);
    if found == expected {
        Ok(())
    } else {
        Err(io::Error::other(format!(
            "the data has the digest {found} instead of {expected}, so it is damaged. Save the image again"
        )))
    }
}

/// A reader that hashes what passes through it.
pub(crate) struct Hashing<R>(R, Sha256);

impl<R> Hashing<R> {
    pub(crate) fn new(reader: R) -> Hashing<R> {
        Hashing(reader, Sha256::new())
    }

    pub(crate) fn verify(self, expected: &str) -> io::Result<()> {
        verify(&hex::encode(self.1.finalize()), expected)
    }
}

impl<R: Read> Read for Hashing<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.0.read(buffer)?;
        self.1.update(&buffer[..len]);
        Ok(len)
    }
}
