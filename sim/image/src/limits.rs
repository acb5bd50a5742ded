//! The limits on untrusted images.

use std::io;

/// The greatest accepted amount of something.
pub(crate) struct Limit {
    pub(crate) max: u64,
    excess: &'static str,
}

const fn limit(max: u64, excess: &'static str) -> Limit {
    Limit { max, excess }
}

pub(crate) const BYTES: Limit = limit(16 << 30, "more than 16 GiB of data");
pub(crate) const ENTRIES: Limit = limit(1_000_000, "more than 1,000,000 files");
pub(crate) const LAYERS: Limit = limit(500, "more than 500 layers");
pub(crate) const MANIFESTS: Limit = limit(1000, "more than 1,000 manifests");
pub(crate) const DOCUMENTS: Limit = limit(32 << 20, "more than 32 MiB of JSON");
pub(crate) const HEADER: Limit = limit(1 << 20, "more than 1 MiB of headers for one file");
pub(crate) const NAME: Limit = limit(255, "a name of more than 255 bytes");
/// This leaves room for the cache's directory within the host's limit.
pub(crate) const PATH: Limit = limit(3072, "a path of more than 3,072 bytes");
pub(crate) const DEPTH: Limit = limit(256, "more than 256 nested directories");
pub(crate) const LINKS: Limit = limit(40, "a path through more than 40 links");
/// This bounds both the memory for names and the time for resolving them.
pub(crate) const TEXT: Limit = limit(512 << 20, "more than 512 MiB of paths");

impl Limit {
    pub(crate) fn check(&self, amount: u64) -> io::Result<()> {
        if amount <= self.max {
            Ok(())
        } else {
            Err(io::Error::other(format!(
                "Squall does not accept {}",
                self.excess
            )))
        }
    }

    /// Adds `amount` to `total`, and checks the sum.
    pub(crate) fn charge(&self, total: &mut u64, amount: u64) -> io::Result<()> {
        *total = total.saturating_add(amount);
        self.check(*total)
    }
}
