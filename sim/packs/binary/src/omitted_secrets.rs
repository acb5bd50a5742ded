//! Cuts the secrets out of the files of a portable archive, and puts them back for a replay.
//!
//! A cut has a length and a short checksum. A replay fills it with the one text that fits, among the
//! encodings of the secrets that its user has. The programs then read exactly the original bytes.

use crate::{SystemFile, file::read_variables};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use squall_input::{
    bounded::read_past,
    secrets::{Secrets, find_in_private_variable, find_in_variable},
};
use squall_scenario::yaml::SOURCE_MAX;
use squall_supervisor::{host, set_restored_secrets, withheld_files};
use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    fs::{self, File},
    io::{self, Read},
    ops::Range,
    path::{Path, PathBuf},
};

/// The length of a secret, in bytes, for each byte of its checksum. The lines of a key all have one
/// length, so they need more to tell them apart than a password can afford.
const BYTES_PER_CHECKSUM_BYTE: usize = 16;
const CHECKSUM_MAX: usize = 4;

#[derive(Serialize, Deserialize)]
struct Cut {
    name: String,
    range: Range<usize>,
    checksum: String,
}

fn checksum(bytes: &[u8]) -> String {
    let len = (bytes.len() / BYTES_PER_CHECKSUM_BYTE).clamp(1, CHECKSUM_MAX);
    hex::encode(&Sha256::digest(bytes)[..len])
}

impl Cut {
    fn fits(&self, bytes: &[u8]) -> bool {
        bytes.len() == self.range.len() && checksum(bytes) == self.checksum
    }
}

/// The secrets that the files of an archive lack.
#[derive(Default, Serialize, Deserialize)]
pub struct OmittedSecrets {
    /// The cuts, by the path of their file.
    cuts: BTreeMap<String, Vec<Cut>>,
    /// The files that the archive omits as a whole, which may have the values.
    withheld: Vec<PathBuf>,
}

impl OmittedSecrets {
    /// Finds the secrets of `system` in the files of `image`.
    ///
    /// # Errors
    /// If one of those files cannot be read.
    pub fn find(system: &SystemFile, image: &host::Image) -> io::Result<OmittedSecrets> {
        let secrets = system.secrets();
        let mut cuts = BTreeMap::new();
        for (path, _) in image.files().filter(|_| !secrets.is_empty()) {
            let bytes = fs::read(path)?;
            let cut = |(range, name): (Range<usize>, &str)| Cut {
                name: name.to_string(),
                checksum: checksum(&bytes[range.clone()]),
                range,
            };
            let mut found = Vec::from_iter(secrets.occurrences(&bytes).into_iter().map(cut));
            // A password that is a word also occurs in the system's libraries, which does not reveal it.
            if path.starts_with("/usr/lib") || path.starts_with("/lib") {
                found.retain(|cut| !bytes[cut.range.clone()].iter().all(u8::is_ascii_lowercase));
            }
            cuts.extend((!found.is_empty()).then(|| (path.to_string(), found)));
        }
        let withheld = withheld_files();
        Ok(OmittedSecrets { cuts, withheld })
    }

    /// Returns the ranges of the file at `path` that an archive must not have.
    pub fn ranges_of(&self, path: &str) -> Vec<Range<usize>> {
        let cuts = self.cuts.get(path).into_iter().flatten();
        cuts.map(|it| it.range.clone()).collect()
    }

    /// Returns the names of the secrets.
    pub fn names(&self) -> BTreeSet<&str> {
        self.cuts.values().flatten().map(|it| &*it.name).collect()
    }

    /// Puts the secrets back into the copies of the files of `image`, which are below `root`. That image
    /// must have [replaced](host::replace) the host, which checks its paths.
    ///
    /// # Errors
    /// Names the secrets that this computer lacks, and the ways to supply them.
    pub fn restore(&self, image: &host::Image, root: &Path) -> Result<(), String> {
        let (known, mut missing) = (self.known_secrets(), BTreeSet::new());
        let mut by_name = BTreeMap::<_, Vec<_>>::new();
        for (form, name) in known.forms() {
            by_name.entry(name).or_default().push(form);
        }
        for (path, _) in image.files() {
            let Some(cuts) = self.cuts.get(path) else {
                continue;
            };
            let copy = root.join(path.trim_start_matches('/'));
            let failed = |error: io::Error| format!("cannot restore {path:?}: {error}");
            let mut bytes = fs::read(&copy).map_err(failed)?;
            let original = original_of(path, bytes.len());
            for cut in cuts {
                let in_original = original.get(cut.range.clone());
                let named = by_name.get(&*cut.name).into_iter().flatten().copied();
                let others = known.forms().map(|(form, _)| form);
                let mut texts = in_original.into_iter().chain(named).chain(others);
                match texts
                    .find(|it| cut.fits(it))
                    .zip(bytes.get_mut(cut.range.clone()))
                {
                    Some((text, gap)) => gap.copy_from_slice(text),
                    None => _ = missing.insert(squall_input::escape(&cut.name).into_owned()),
                }
            }
            fs::write(&copy, bytes).map_err(failed)?;
        }
        if missing.is_empty() {
            return Ok(());
        }
        let names = Vec::from_iter(missing).join(" and ");
        Err(format!(
            "the archive omits secrets, and this computer lacks the exported run's value of {names}. \
             Export a variable of each name, put it in ./.env, or run this command in a copy of the \
             original project"
        ))
    }

    /// Makes runs hide the secrets that [`OmittedSecrets::restore`] has put into the files below `root`.
    pub fn hide_restored(&self, image: &host::Image, root: &Path) {
        let mut restored = BTreeSet::new();
        for (path, _) in image
            .files()
            .filter(|(path, _)| self.cuts.contains_key(*path))
        {
            let bytes = fs::read(root.join(path.trim_start_matches('/'))).unwrap_or_default();
            restored.extend(self.cuts[path].iter().filter_map(|cut| {
                let text = String::from_utf8_lossy(bytes.get(cut.range.clone())?);
                Some((cut.name.clone(), text.into_owned()))
            }));
        }
        set_restored_secrets(restored.into_iter().collect());
    }

    /// Returns the values in this shell, in `./.env` and in the files that the archive omits.
    fn known_secrets(&self) -> Secrets {
        if self.cuts.is_empty() {
            return Secrets::default();
        }
        let names = self.names();
        // A secret inside a value has a longer name than its variable.
        let is_wanted = |name: &String| {
            let mut rests = names.iter().filter_map(|it| it.strip_prefix(name.as_str()));
            rests.any(|rest| rest.is_empty() || rest.starts_with('_'))
        };
        let shell = env::vars_os()
            .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        let mut variables = Vec::from_iter(shell);
        let files = || (self.withheld.iter()).filter_map(|it| host::open_original(it).ok());
        let local = Path::new(".env").is_file().then(|| File::open(".env").ok());
        variables.extend(files().chain(local.flatten()).flat_map(read_variables));
        let mut all = Vec::new();
        for (name, value) in variables.into_iter().filter(|it| is_wanted(&it.0)) {
            all.extend(find_in_variable(&name, &value));
            all.extend(find_in_private_variable(&name, &value));
            all.push((name, value));
        }
        // A file of Compose's `secrets` is one value.
        let whole = files().filter_map(|file| read_past(file, SOURCE_MAX).ok());
        all.extend(whole.map(|it| ("file".into(), String::from_utf8_lossy(&it).into())));
        Secrets::of_values(&all)
    }
}

/// Returns the contents of the user's own file for `path`, or nothing unless it has `len` bytes.
fn original_of(path: &str, len: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    if let Ok(mut file) = host::open_original(path.as_ref())
        && file.metadata().is_ok_and(|it| it.len() == len as u64)
    {
        _ = file.read_to_end(&mut bytes);
    }
    bytes
}
