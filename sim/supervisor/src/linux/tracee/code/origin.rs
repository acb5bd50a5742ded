//! Distinguishes a test program's own functions from those of its libraries and its runner.

use super::names::{GO_LIBRARIES, NATIVE_LIBRARIES, is_of_primitive, lists};
use memchr::memmem;
use std::collections::BTreeSet;

/// The beginnings of the names of the functions in test runners and sanitizers.
const RUNNERS: &str = "Catch:: __asan __sanitizer __tsan doctest:: flag. getopts:: os/signal. test:: \
    testing. testing/ testing::";

/// The parts of the names of library functions into which compilers inline a program's closures.
const INVOKERS: &str = "::call_mut ::call_once ::_M_invoke ::_M_run __rust_begin_short_backtrace";

/// The most bytes of a path that are read.
const PATH_MAX: usize = 200;

/// The party to which a function belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    Own,
    Library,
    Runner,
}

/// The crates and Go modules that a file was built from, and that came from a registry.
#[derive(Default)]
pub(super) struct Dependencies(BTreeSet<String>);

/// Returns the path of a Rust function's type, or that of its trait if the type is generic or built in.
fn path_of(name: &str) -> &str {
    let name = name.trim_start_matches(['<', '&', '*']);
    let name = ["mut ", "const ", "dyn "]
        .iter()
        .fold(name, |it, word| it.trim_start_matches(word));
    match name.split_once(" as ") {
        Some((subject, rest)) if !subject.contains("::") => rest,
        _ => name,
    }
}

impl Dependencies {
    /// Reads the paths of source files in the contents of a program.
    pub(super) fn of(bytes: &[u8]) -> Dependencies {
        let after = |marker: &'static str| {
            memmem::find_iter(bytes, marker).map(move |at| {
                let rest = &bytes[at + marker.len()..];
                String::from_utf8_lossy(&rest[..rest.len().min(PATH_MAX)])
            })
        };
        let crates = after("/registry/src/").filter_map(|path| {
            let (name, _) = path
                .split('/')
                .nth(1)?
                .split('.')
                .next()?
                .rsplit_once('-')?;
            Some(name.replace('-', "_"))
        });
        let modules =
            after("/pkg/mod/").filter_map(|path| Some(path.split_once('@')?.0.to_string()));
        Dependencies(crates.chain(modules).collect())
    }

    /// Classifies the function `name` of the file named `file`.
    pub(super) fn origin(&self, name: &str, is_go: bool, file: &str) -> Origin {
        if is_of_primitive(name) {
            return Origin::Library;
        }
        let name = path_of(name);
        let (package, is_common) = if is_go {
            (
                name.rsplit('/')
                    .next()
                    .and_then(|it| it.split(['.', '_']).next()),
                lists(GO_LIBRARIES, name, &['.', '/', ':']),
            )
        } else {
            (
                name.split(':').next(),
                (lists(NATIVE_LIBRARIES, name, &[':']) || name.starts_with("__rust"))
                    && !INVOKERS.split(' ').any(|it| name.contains(it)),
            )
        };
        let mut roots = name.match_indices(['.', '/', ':']).map(|it| &name[..it.0]);
        // A test binary is named after its package, which may itself be a common library.
        if package == file.split(['.', '-']).next() {
            Origin::Own
        } else if RUNNERS.split(' ').any(|it| name.starts_with(it)) {
            Origin::Runner
        } else if is_common || roots.any(|it| self.0.contains(it)) {
            Origin::Library
        } else {
            Origin::Own
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Dependencies, Origin::*};

    #[test]
    fn only_the_package_under_test_and_its_closures_are_its_own() {
        let all = Dependencies::of(
            b"/h/registry/src/index/lock-api-0.4.1/a.rs\0/go/pkg/mod/x.org/a/b@v1/c.go",
        );
        for (name, is_go, expected) in [
            ("tokio::spawn", false, Own),
            ("<&mut tokio::Task as core::ops::Drop>::drop", false, Own),
            ("core::ops::function::FnOnce::call_once", false, Own),
            ("<usize as core::iter::Step>::forward", false, Library),
            ("lock_api::Mutex<T>::lock", false, Library),
            ("<*mut tokio::Task>::write", false, Library),
            ("<str>::trim", false, Library),
            ("<tokio::Task>::run", false, Own),
            ("test::run_test", false, Runner),
            ("x.org/a/b/c.(*T).Get", true, Library),
            ("x.org/a/bc.Get", true, Own),
        ] {
            assert_eq!(all.origin(name, is_go, "tokio-1f"), expected, "{name}");
        }
    }
}
