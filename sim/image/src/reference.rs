//! Interprets the paths and names by which users refer to images.

use crate::catalog::Listed;
use std::path::{Path, PathBuf};

const ARCHIVE_EXTENSIONS: [&str; 4] = [".tar", ".tar.gz", ".tar.zst", ".tgz"];

/// The prefix of a name that may be downloaded.
pub const REMOTE: &str = "docker://";

/// The prefixes that tools add to short names.
const IMPLIED: [&str; 5] = [
    REMOTE,
    "index.docker.io/",
    "docker.io/",
    "library/",
    "localhost/",
];

/// Returns `name` without its extension, if that is an archive's.
pub(crate) fn archive_stem(name: &str) -> Option<&str> {
    ARCHIVE_EXTENSIONS
        .iter()
        .find_map(|it| name.strip_suffix(it))
}

/// Returns whether `reference` has the form `PATH[:NAME]`, as opposed to being a name.
pub fn is_path(reference: &str) -> bool {
    reference.starts_with(['.', '/']) || reference.split(':').any(|it| archive_stem(it).is_some())
}

/// Splits `PATH[:NAME]`, whose path is relative to `dir`. Both parts may contain colons.
pub(crate) fn split_path<'a>(reference: &'a str, dir: &Path) -> (PathBuf, Option<&'a str>) {
    let split = |end: usize| {
        (
            PathBuf::from_iter(dir.join(&reference[..end]).components()),
            reference.get(end + 1..),
        )
    };
    let ends = reference
        .match_indices(':')
        .map(|it| it.0)
        .chain([reference.len()]);
    let existing = ends.map(split).rfind(|it| it.0.exists());
    existing.unwrap_or_else(|| split(reference.find(':').unwrap_or(reference.len())))
}

/// Splits `REPOSITORY[:TAG][@DIGEST]` into the repository and the tag.
pub(crate) fn split_name(name: &str) -> (&str, &str) {
    let name = name.split('@').next().unwrap_or_default();
    name.rsplit_once(':')
        .filter(|(_, tag)| !tag.contains('/'))
        .unwrap_or((name, "latest"))
}

fn normalize(name: &str) -> (&str, &str) {
    split_name(IMPLIED.iter().fold(name, |name, prefix| {
        name.strip_prefix(prefix).unwrap_or(name)
    }))
}

/// Returns whether `name` refers to `image`. If the image has only a tag or no name at all, the name
/// of its `source` serves as the repository.
pub(crate) fn is_name_of(name: &str, image: &Listed, source: &Path) -> bool {
    if let Some(digest) = name
        .rsplit('@')
        .next()
        .filter(|it| it.starts_with("sha256:"))
    {
        return image.digest == digest || image.manifests.iter().any(|it| it == digest);
    }
    let file = source.file_name().unwrap_or_default().to_string_lossy();
    let (stem, wanted) = (archive_stem(&file).unwrap_or(&file), normalize(name));
    let mut tagged = image.names.iter().filter(|it| !it.contains('@'));
    tagged.any(|it| normalize(it) == wanted || (stem, it.as_str()) == wanted)
        || image.names.is_empty() && (stem, "latest") == wanted
}
