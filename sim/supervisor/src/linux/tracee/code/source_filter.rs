//! Decides by its path whether a source file's lines are measured.

/// Parts of the paths of standard libraries, dependencies and generated code.
const FOREIGN_PARTS: &str = "/.conan /_/ /_deps/ /cargo/registry/ /git/checkouts/ /go-build /gocode/ \
    /include/c++/ /pkg/mod/ /registry/src/ /runtime/cgo/ /rust/deps/ /rustc- /rustc/ /rustlib/ /sysdeps/ \
    /sysroot/ /third-party/ /third_party/ /usr/include/ /usr/lib/ /usr/local/include/ /vcpkg \
    /vendor/ /_cgo /cgo- .pb. @v";

/// The directories at the top of Go's standard library.
const GO_STANDARD: &str = "archive bufio bytes cmp compress container context crypto database debug \
    embed encoding errors expvar flag fmt go hash html image index internal io iter log maps math \
    mime net os path plugin reflect regexp runtime slices sort strconv strings structs sync syscall \
    testing text time unicode unique unsafe uuid vendor weak";

/// The hosts whose import paths name an owner before the project.
const GO_FORGES: &str = "bitbucket.org codeberg.org github.com gitlab.com golang.org";

/// Returns the start of an import path that names its project, such as `github.com/owner/name/`.
/// Returns `None` for any other kind of path.
pub(super) fn go_project(path: &str) -> Option<String> {
    let mut dirs = path.rsplit_once('/')?.0.split('/');
    let host = dirs.next().filter(|it| it.contains('.') && *it != "..")?;
    let count = 1 + usize::from(GO_FORGES.split(' ').any(|it| it == host));
    let names = dirs.take(count).take_while(|it| *it != "cmd");
    Some(names.fold(format!("{host}/"), |start, name| start + name + "/"))
}

pub(super) struct SourceFilter<'a> {
    /// The user's choice: parts of paths, separated by commas. If empty, the program's own files
    /// are chosen.
    pub(super) selection: &'a str,
    /// The prefix of the paths in Go's standard library. It is empty after `go build -trimpath`.
    pub(super) go_root: Option<String>,
    /// The [project](go_project) of a Go program. Distributions build with dependencies that only
    /// their import paths distinguish from it.
    pub(super) go_project: Option<String>,
}

impl SourceFilter<'_> {
    pub(super) fn accepts(&self, path: &str) -> bool {
        // Assembly may have data between its instructions.
        if path.ends_with(".s") || path.ends_with(".S") || path.ends_with('>') {
            return false;
        }
        if !self.selection.is_empty() {
            let mut parts = self.selection.split(',').filter(|it| !it.is_empty());
            return parts.any(|it| path.contains(it));
        }
        let in_root = self.go_root.as_ref().and_then(|it| path.strip_prefix(it));
        let top = in_root.and_then(|it| Some(it.split_once('/')?.0));
        let rooted = format!("/{path}");
        let is_other = |own: &String| !path.starts_with(own) && go_project(path).is_some();
        !GO_STANDARD.split(' ').any(|it| Some(it) == top)
            && !self.go_project.as_ref().is_some_and(is_other)
            && !FOREIGN_PARTS.split(' ').any(|it| rooted.contains(it))
    }
}

/// Resolves `.` and `..`, so that a header has one name, and makes the path fit on a line.
pub(super) fn normalize(path: &str) -> String {
    let mut parts: Vec<&str> = Vec::new();
    for part in path.split('/').filter(|it| !["", "."].contains(it)) {
        if part == ".." && parts.last().is_some_and(|it| *it != "..") {
            _ = parts.pop()
        } else {
            parts.push(part)
        }
    }
    let root = if path.starts_with('/') { "/" } else { "" };
    (root.to_string() + &parts.join("/")).replace(char::is_control, "?")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn import_paths_distinguish_a_go_program_from_its_dependencies() {
        for (main, path, is_own) in [
            (
                "github.com/a/db/cmd/dbd/main.go",
                "github.com/a/db/wal/wal.go",
                true,
            ),
            (
                "github.com/a/db/cmd/dbd/main.go",
                "github.com/a/db2/rpc.go",
                false,
            ),
            (
                "github.com/a/db/main.go",
                "golang.org/x/sys/unix/dev.go",
                false,
            ),
            ("example.com/db/main.go", "example.com/tree/tree.go", false),
            (
                "example.com/cmd/dbd/main.go",
                "example.com/wal/wal.go",
                true,
            ),
            ("/home/a.b/db/main.go", "example.com/tree/tree.go", true),
        ] {
            let filter = SourceFilter {
                selection: "",
                go_root: Some(String::new()),
                go_project: go_project(main),
            };
            assert_eq!(filter.accepts(path), is_own, "{main} {path}");
        }
    }

    #[test]
    fn only_own_files_are_measured_unless_others_are_selected() {
        let accepts = |selection, go_root: Option<&str>, path| {
            let go_root = go_root.map(String::from);
            SourceFilter {
                selection,
                go_root,
                go_project: None,
            }
            .accepts(&normalize(path))
        };
        for (go_root, path, is_own) in [
            (None, "/usr/src/app/net/conn.c", true),
            (None, "/usr/bin/../lib/gcc/../../include/stdio.h", false),
            (
                None,
                "/cargo/registry/25cdd57f/memchr-2.8.3/src/lib.rs",
                false,
            ),
            (None, "/rustc/59807616/library/core/src/ptr/mod.rs", false),
            (
                None,
                "/home/a/.cargo/registry/src/x/paxos-0.7/src/lib.rs",
                false,
            ),
            (Some("/opt/go/src/"), "/opt/go/src/net/dial.go", false),
            (Some("/opt/go/src/"), "/app/net/dial.go", true),
            (Some(""), "net/dial.go", false),
            (Some(""), "server/net/dial.go", true),
            (Some(""), "example.com/paxos@v1.2.0/log.go", false),
            (Some(""), "<autogenerated>", false),
        ] {
            assert_eq!(accepts("", go_root, path), is_own, "{path}");
            assert_eq!(accepts("paxos,", go_root, path), path.contains("paxos"));
        }
    }
}
