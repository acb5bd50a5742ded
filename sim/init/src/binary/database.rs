//! The role of a database, and the variables with which other programs find it.

use super::quote;
use crate::Error;
use std::path::{Path, PathBuf};

/// The name of the role, and so of its host.
const HOST: &str = "db";
const PORT: u16 = 5432;

/// The directories in which distributions keep each version, the start of its name, and its programs.
const INSTALLATIONS: [(&str, &str); 2] = [("/usr/lib/postgresql", ""), ("/usr", "pgsql-")];

/// A database that `squall init` can add to a system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Database {
    /// One PostgreSQL server, which trusts every user.
    Postgresql,
}

/// Returns the directory of the server in `PATH`, or else of the newest one that is installed.
fn programs() -> Option<PathBuf> {
    let in_path = which::which_global("initdb").ok();
    let in_path = in_path.and_then(|it| Some(it.canonicalize().ok()?.parent()?.to_path_buf()));
    let versions = INSTALLATIONS.iter().flat_map(|(dir, prefix)| {
        let entries = Path::new(dir).read_dir().into_iter().flatten().flatten();
        entries.filter_map(move |entry| {
            let version = entry
                .file_name()
                .to_str()?
                .strip_prefix(prefix)?
                .parse::<u32>();
            Some((version.ok()?, entry.path().join("bin")))
        })
    });
    let has_server = |dir: &Path| dir.join("postgres").is_file();
    let newest = || Some(versions.filter(|it| has_server(&it.1)).max()?.1);
    in_path.filter(|it| has_server(it)).or_else(newest)
}

/// Returns the installation that has its programs in `dir`, unless nodes see that anyway. Its programs
/// may look for their files at the path for which they were built, as those of conda do.
fn own_prefix(dir: &Path) -> Option<&Path> {
    let prefix = dir.parent()?;
    (!prefix.starts_with("/usr") && prefix.parent().is_some()).then_some(prefix)
}

impl Database {
    /// Returns the entry of `nodes`. `has_service` is false if only the tests use the database.
    pub(super) fn role(self, has_service: bool) -> Result<String, Error> {
        let dir = programs().ok_or(Error::NoDatabase)?;
        Ok(self.role_at(&dir, has_service))
    }

    /// Like [`Database::role`], for the programs in `dir`.
    fn role_at(self, dir: &Path, has_service: bool) -> String {
        let mounts = own_prefix(dir).map_or(String::new(), |prefix| {
            let prefix = quote(&prefix.to_string_lossy());
            format!("    mounts: {{ {prefix}: {prefix} }}\n")
        });
        let program = |name| quote(&dir.join(name).to_string_lossy());
        let clients = if has_service {
            "    clients: false\n"
        } else {
            ""
        };
        format!(
            "  # It accepts any password. Tests also reach it at localhost:{PORT}.
  {HOST}:
    count: 1
{clients}{mounts}    binary: {}
    args: [-D, db, --hba_file=/data/pg_hba.conf, --listen_addresses=*, --unix_socket_directories=, --shared_buffers=16MB, --recovery_init_sync_method=syncfs]
    files: {{ pg_hba.conf: host all all all trust }}
    prepare: {{ run: [{}, -D, db, -U, postgres, -A, trust, -E, UTF8, --no-sync, --locale=C.UTF-8, --wal-segsize=1] }}
    ready: ready to accept connections
    ports: {{ client: {PORT} }}
    publish: {{ {PORT}: {PORT} }}
",
            program("postgres"),
            program("initdb")
        )
    }

    /// Returns the variables that name the database.
    pub(super) fn variables(self) -> [(String, String); 5] {
        let url = format!("postgresql://postgres@{HOST}:{PORT}/postgres");
        [
            ("DATABASE_URL", &*url),
            ("PGHOST", HOST),
            ("PGUSER", "postgres"),
            ("PGDATABASE", "postgres"),
            // The server has no certificate, and some drivers, such as lib/pq, require TLS by default.
            ("PGSSLMODE", "disable"),
        ]
        .map(|(name, value)| (name.to_string(), value.to_string()))
    }

    /// Returns `text` with the role's address in place of the database's local one.
    pub(super) fn relocate(self, text: &str) -> String {
        let replace =
            |text: String, host| text.replace(&format!("{host}:{PORT}"), &format!("{HOST}:{PORT}"));
        ["localhost", "127.0.0.1"]
            .into_iter()
            .fold(text.to_string(), replace)
    }

    /// Returns the value of `depends_on` that waits for the database.
    pub(super) fn dependency(self) -> String {
        format!("{{ {HOST}: healthy }}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_installation_that_nodes_do_not_see_is_mounted_at_its_own_path() {
        for (dir, expected) in [
            (
                "/opt/conda/envs/a/bin",
                Some(r#"mounts: { "/opt/conda/envs/a": "/opt/conda/envs/a" }"#),
            ),
            ("/usr/lib/postgresql/18/bin", None),
            ("/bin", None),
        ] {
            let role = Database::Postgresql.role_at(dir.as_ref(), true);
            let mut lines = role.lines().map(str::trim);
            assert_eq!(lines.find(|line| line.starts_with("mounts")), expected);
        }
    }

    #[test]
    fn the_server_has_a_unicode_locale_and_its_clients_expect_no_tls() {
        let role = Database::Postgresql.role_at("/usr/bin".as_ref(), true);
        assert!(role.contains("--locale=C.UTF-8"), "{role}");
        let variable = ("PGSSLMODE".to_string(), "disable".to_string());
        assert!(Database::Postgresql.variables().contains(&variable));
    }
}
