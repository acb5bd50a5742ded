//! Hashes of secrets that reveal every edit, but cannot confirm a guess.
//!
//! Their key stays in the user's cache directory, so no report or export contains it.

use hmac_sha256::HMAC;
use serde::{Deserialize, Serialize};
use std::{
    env,
    fs::{self, File},
    io::{self, Read},
    path::{Path, PathBuf},
    sync::LazyLock,
};
use tempfile::NamedTempFile;

type Key = [u8; 32];

/// The key's file within the user's cache.
const KEY_FILE: &str = "squall/secrets.key";

/// `None` if no key can be stored.
static KEY: LazyLock<Option<Key>> = LazyLock::new(|| key_at(&user_cache()?.join(KEY_FILE)));

/// Returns the user's cache directory.
pub(crate) fn user_cache() -> Option<PathBuf> {
    let absolute = |name| Some(PathBuf::from(env::var_os(name)?)).filter(|it| it.is_absolute());
    absolute("XDG_CACHE_HOME").or_else(|| Some(absolute("HOME")?.join(".cache")))
}

/// Reads the key at `path`, or creates a file for it that only its owner can read.
fn key_at(path: &Path) -> Option<Key> {
    let read = || fs::read(path).ok()?.try_into().ok();
    read().or_else(|| {
        let dir = path.parent()?;
        fs::create_dir_all(dir).ok()?;
        let mut draft = NamedTempFile::new_in(dir).ok()?;
        let random = File::open("/dev/urandom").ok()?;
        io::copy(&mut random.take(size_of::<Key>() as u64), &mut draft).ok()?;
        draft.as_file().sync_all().ok()?;
        // This fails if another process has stored its key first, which both then use.
        _ = draft.persist_noclobber(path);
        read()
    })
}

/// The HMAC of a secret. Both fields are empty if there was no key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct KeyedHash {
    key_id: String,
    pub(super) hmac: String,
}

impl KeyedHash {
    /// Hashes the `value` of the input `name`. Equal values of two inputs get different hashes.
    pub(super) fn of(name: &str, value: &[u8]) -> KeyedHash {
        KEY.map_or_else(KeyedHash::default, |key| KeyedHash {
            key_id: hex::encode(&HMAC::mac("key id", key)[..8]),
            hmac: hex::encode(&HMAC::mac([name.as_bytes(), b"\0", value].concat(), key)[..16]),
        })
    }

    /// Returns whether both hashes have the same key.
    pub(super) fn is_comparable(&self, other: &KeyedHash) -> bool {
        !self.key_id.is_empty() && self.key_id == other.key_id
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::MetadataExt;

    #[test]
    fn a_key_is_private_random_and_reused() {
        let dir = tempfile::tempdir().unwrap();
        let [first, second] = ["a/key", "b/key"].map(|it| dir.path().join(it));
        let key = key_at(&first).unwrap();
        assert_eq!(key_at(&first), Some(key));
        assert_ne!(key_at(&second).unwrap(), key);
        assert_eq!(first.metadata().unwrap().mode() & 0o777, 0o600);
        assert_eq!(key_at(&first.join("below-a-file")), None);
    }
}
