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

impl Database {
    /// Returns the entry of `nodes`. `has_service` is false if only the tests use the database.
    pub(super) fn role(self, has_service: bool) -> Result<String, Error> {
        let dir = programs().ok_or(Error::NoDatabase)?;
        let program = |name| quote(&dir.join(name).to_string_lossy());
        let clients = if has_service {
            "    clients: false\n"
        } else {
            ""
        };
        Ok(format!(
            "  # It accepts any password. Tests also reach it at localhost:{PORT}.
  {HOST}:
    count: 1
{clients}    binary: {}
    args: [-D, db, --hba_file=/data/pg_hba.conf, --listen_addresses=*, --unix_socket_directories=, --shared_buffers=16MB, --recovery_init_sync_method=syncfs]
    files: {{ pg_hba.conf: host all all all trust }}
    prepare: {{ run: [{}, -D, db, -U, postgres, -A, trust, -E, UTF8, --no-sync, --no-locale, --wal-segsize=1] }}
    ready: ready to accept connections
    ports: {{ client: {PORT} }}
    publish: {{ {PORT}: {PORT} }}
",
            program("postgres"),
            program("initdb")
        ))
    }

    /// Returns the variables that name the database.
    pub(super) fn variables(self) -> [(String, String); 4] {
        let url = format!("postgresql://postgres@{HOST}:{PORT}/postgres");
        [
            ("DATABASE_URL", &*url),
            ("PGHOST", HOST),
            ("PGUSER", "postgres"),
            ("PGDATABASE", "postgres"),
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
