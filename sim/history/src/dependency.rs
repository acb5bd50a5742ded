//! The dependencies of a run other than its plan, and their form in a saved run.

/// The significance of a [`Dependency`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DependencyKind {
    /// A property of the computer, which may differ within a sweep.
    Computer,
    /// A program under test, which text reports show.
    Executable,
    /// Any other software, such as a library or a configuration file.
    File,
}

impl DependencyKind {
    /// Decodes the kind from the key of a stored entry.
    pub fn of_key(key: &str) -> DependencyKind {
        let marked = key.split(' ').rev().find_map(DependencyKind::of_marker);
        marked.unwrap_or(DependencyKind::File)
    }

    fn of_marker(word: &str) -> Option<DependencyKind> {
        match word {
            "cpu" | "kernel" => Some(DependencyKind::Computer),
            "executable" => Some(DependencyKind::Executable),
            _ => None,
        }
    }
}

/// One input of a run, such as the hash of a binary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependency {
    kind: DependencyKind,
    name: String,
    value: String,
}

impl Dependency {
    /// Creates an entry. Neither `name` nor `value` may depend on where files are installed.
    pub fn new(kind: DependencyKind, name: String, value: String) -> Dependency {
        Dependency { kind, name, value }
    }

    /// Returns the key and the value to store. [`DependencyKind::of_key`] recovers the kind from
    /// the key, whatever words the name contains.
    pub fn into_stored(self) -> (String, String) {
        let quote = |word: &str| match DependencyKind::of_marker(word) {
            Some(_) => format!("`{word}`"),
            None => word.to_string(),
        };
        let key = match self.kind {
            kind if kind == DependencyKind::of_key(&self.name) => self.name,
            DependencyKind::Computer => self.name + " cpu",
            DependencyKind::Executable => self.name + " executable",
            DependencyKind::File => Vec::from_iter(self.name.split(' ').map(quote)).join(" "),
        };
        (key, self.value)
    }
}

#[cfg(test)]
mod tests {
    use super::{DependencyKind::*, *};

    #[test]
    fn the_kind_survives_storage_whatever_the_name() {
        let key = |kind, name: &str| {
            Dependency::new(kind, name.into(), "".into())
                .into_stored()
                .0
        };
        for name in [
            "cpu",
            "kernel executable",
            "executable script",
            "file a cpu b",
            "x",
        ] {
            for kind in [Computer, Executable, File] {
                assert_eq!(DependencyKind::of_key(&key(kind, name)), kind, "{name}");
            }
        }
        for (kind, name) in [
            (Computer, "kernel"),
            (Executable, "a executable"),
            (File, "script"),
        ] {
            assert_eq!(key(kind, name), name);
        }
    }
}
