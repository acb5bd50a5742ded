//! Hashes of secrets that reveal every edit, but cannot confirm a guess.
//!
//! Their key stays in the user's cache directory, so no report or export contains it.

use hmac_sha256::HMAC;
use serde::{Deserialize, Serialize};
use std::{
    env,
    fs::{self, File},
    io::{self, Read},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::LazyLock,
};
use tempfile::NamedTempFile;

type Key = [u8; 32];

/// The key's file within the user's cache.
const KEY_FILE: &str = "squall/secrets.key";

/// The key, or the reason why there is none.
static KEY: LazyLock<Result<Key, String>> = LazyLock::new(|| {
    let cache =
        user_cache().ok_or("neither HOME nor XDG_CACHE_HOME names a directory for the key")?;
    key_at(&cache.join(KEY_FILE))
});

/// Returns the fault of this computer's key, and the fix.
pub fn key_problem() -> Option<&'static str> {
    KEY.as_ref().err().map(String::as_str)
}

/// Returns the user's cache directory.
pub(crate) fn user_cache() -> Option<PathBuf> {
    let absolute = |name| Some(PathBuf::from(env::var_os(name)?)).filter(|path| path.is_absolute());
    absolute("XDG_CACHE_HOME").or_else(|| Some(absolute("HOME")?.join(".cache")))
}

/// Reads the key at `path`, or creates a file for it that only its owner can read.
fn key_at(path: &Path) -> Result<Key, String> {
    let problem = |text: String| format!("{}: {text}", path.display());
    if !path.exists() {
        create_key(path).map_err(|error| problem(format!("it cannot be created: {error}")))?;
    }
    let read = || Ok((fs::read(path)?, fs::metadata(path)?.mode()));
    let (bytes, mode) = read().map_err(|error: io::Error| problem(error.to_string()))?;
    if mode & 0o022 != 0 {
        return Err(problem(
            "other users can change it. Run `chmod 600` on it".into(),
        ));
    }
    let digits = hex::decode(bytes.trim_ascii())
        .ok()
        .and_then(|decoded| decoded.try_into().ok());
    digits.or(bytes[..].try_into().ok()).ok_or_else(|| {
        problem(format!(
            "it has {} bytes, but a key is 32 bytes or 64 hexadecimal digits. Replace or delete it",
            bytes.len()
        ))
    })
}

fn create_key(path: &Path) -> io::Result<()> {
    let dir = path.parent().unwrap_or(path);
    fs::create_dir_all(dir)?;
    let mut draft = NamedTempFile::new_in(dir)?;
    io::copy(
        &mut File::open("/dev/urandom")?.take(size_of::<Key>() as u64),
        &mut draft,
    )?;
    draft.as_file().sync_all()?;
    // This fails if another process has stored its key first, which both then use.
    _ = draft.persist_noclobber(path);
    Ok(())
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
        KEY.as_ref()
            .ok()
            .map_or_else(KeyedHash::default, |key| KeyedHash {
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
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_key_is_private_random_and_reused() {
        let dir = tempfile::tempdir().unwrap();
        let [first, second] = ["a/key", "b/key"].map(|name| dir.path().join(name));
        let key = key_at(&first).unwrap();
        assert_eq!(key_at(&first), Ok(key));
        assert_ne!(key_at(&second).unwrap(), key);
        assert_eq!(first.metadata().unwrap().mode() & 0o777, 0o600);
        assert!(key_at(&first.join("below-a-file")).is_err());
    }

    #[test]
    fn a_key_may_be_hexadecimal_but_neither_malformed_nor_writable_by_others() {
        let path = tempfile::NamedTempFile::new().unwrap().into_temp_path();
        fs::write(&path, "07".repeat(32) + "\n").unwrap();
        assert_eq!(key_at(&path), Ok([7; 32]));
        fs::write(&path, "short").unwrap();
        let problem = key_at(&path).unwrap_err();
        assert!(problem.contains(path.to_str().unwrap()) && problem.contains("it has 5 bytes"));
        fs::write(&path, [7; 32]).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o666)).unwrap();
        assert!(key_at(&path).unwrap_err().contains("chmod 600"));
    }
}
