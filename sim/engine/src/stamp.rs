//! The sources from which the running program was built.

use std::sync::OnceLock;

/// The identity of the whole workspace, as the build script of the `squall` binary recorded it.
#[derive(Clone, Copy, Debug)]
pub struct Stamp {
    /// The SHA-256 hash of all sources, or `None` in a build from packages.
    pub sources: Option<&'static str>,
    /// The git commit, or `unknown`.
    pub commit: &'static str,
    /// The URL of the git repository. It is empty if unknown.
    pub url: &'static str,
}

static OF_BINARY: OnceLock<Stamp> = OnceLock::new();

impl Stamp {
    /// Declares that the running program is `squall`, with this stamp.
    ///
    /// # Panics
    /// If it is called twice.
    pub fn install(self) {
        OF_BINARY.set(self).expect("a program has one stamp");
    }

    /// Returns the installed stamp, or `None` in any program other than `squall`.
    pub(crate) fn of_binary() -> Option<Stamp> {
        OF_BINARY.get().copied()
    }

    /// Returns the installed stamp, or else what is known about this library.
    pub fn current() -> Stamp {
        Stamp::of_binary().unwrap_or(Stamp {
            sources: None,
            commit: env!("SQUALL_COMMIT"),
            url: env!("SQUALL_ORIGIN_URL"),
        })
    }

    /// Returns the commit, if it is known.
    pub fn known_commit(self) -> Option<&'static str> {
        Some(self.commit).filter(|commit| *commit != "unknown")
    }

    /// Returns the URL, if it is known.
    pub fn known_url(self) -> Option<&'static str> {
        Some(self.url).filter(|url| !url.is_empty())
    }
}
