//! The role of a database, and the variables with which other programs find it.

use super::quote;
use crate::Error;
use std::path::{Path, PathBuf};

/// The name of the role, and so of its host.
const HOST: &str = "db";

/// The directories in which distributions keep each version, the start of its name, and its programs.
const INSTALLATIONS: [(&str, &str); 2] = [("/usr/lib/postgresql", ""), ("/usr", "pgsql-")];

/// A database that `squall init` can add to a system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Database {
    /// One PostgreSQL server, which trusts every user.
    Postgresql,
    /// One server of MySQL or MariaDB, whose `root` has no password.
    Mysql,
    /// One server of Redis or Valkey, which syncs every write.
    Redis,
    /// One MongoDB server, without a replica set.
    Mongodb,
}

/// Returns PostgreSQL's directory in `PATH`, or else that of its newest version that is installed.
fn postgresql_dir() -> Option<PathBuf> {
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

/// Returns the first of `names` that is in `PATH`, or in a directory for daemons.
fn find(names: &[&str]) -> Option<PathBuf> {
    let in_path = names.iter().find_map(|it| which::which_global(it).ok());
    let daemon = |name| {
        which::which_in_global(name, Some("/usr/sbin:/usr/libexec"))
            .ok()?
            .next()
    };
    let found = in_path.or_else(|| names.iter().find_map(daemon))?;
    Some(
        found
            .parent()?
            .canonicalize()
            .ok()?
            .join(found.file_name()?),
    )
}

impl Database {
    fn port(self) -> u16 {
        match self {
            Database::Postgresql => 5432,
            Database::Mysql => 3306,
            Database::Redis => 6379,
            Database::Mongodb => 27017,
        }
    }

    /// Returns the entry of `nodes`. `has_service` is false if only the tests use the database.
    pub(super) fn role(self, has_service: bool) -> Result<String, Error> {
        let (found, server, program) = match self {
            Database::Postgresql => (
                postgresql_dir().map(|it| it.join("postgres")),
                "PostgreSQL",
                "initdb",
            ),
            Database::Mysql => (find(&["mysqld", "mariadbd"]), "MySQL or MariaDB", "mysqld"),
            Database::Redis => (
                find(&["redis-server", "valkey-server"]),
                "Redis or Valkey",
                "redis-server",
            ),
            Database::Mongodb => (find(&["mongod"]), "MongoDB", "mongod"),
        };
        Ok(self.role_of(
            &found.ok_or(Error::NoDatabase { server, program })?,
            has_service,
        ))
    }

    /// Returns the keys that configure and prepare `server`, and recognize its readiness.
    fn keys(self, server: &Path) -> Vec<String> {
        let quoted = |path: &Path| quote(&path.to_string_lossy());
        match self {
            Database::Postgresql => vec![
                "args: [-D, db, --hba_file=/data/pg_hba.conf, --listen_addresses=*, --unix_socket_directories=, --shared_buffers=16MB, --recovery_init_sync_method=syncfs]".into(),
                "files: { pg_hba.conf: host all all all trust }".into(),
                format!(
                    "prepare: {{ run: [{}, -D, db, -U, postgres, -A, trust, -E, UTF8, --no-sync, --locale=C.UTF-8, --wal-segsize=1] }}",
                    quoted(&server.with_file_name("initdb"))
                ),
                "ready: ready to accept connections".into(),
            ],
            Database::Mysql => {
                let is_mariadb = server.canonicalize().is_ok_and(|it| it.ends_with("mariadbd"));
                let (program, creates, log) = if is_mariadb {
                    ("mariadb-install-db".into(), "--skip-test-db", "--innodb-log-file-size=8M")
                } else {
                    (quoted(server), "--initialize-insecure", "--innodb-redo-log-capacity=8M")
                };
                let both = format!("--no-defaults, --datadir=/data/db, --innodb-buffer-pool-size=16M, {log}");
                vec![
                    format!("args: [{both}, --socket=/data/socket, --skip-name-resolve, --loose-mysqlx=off, --init-file=/data/init.sql]"),
                    r#"files: { init.sql: "create database if not exists app;\ncreate user if not exists root;\ngrant all on *.* to root with grant option;\n" }"#.into(),
                    format!("prepare: {{ run: [{program}, {both}, {creates}] }}"),
                    "ready: ready for connections".into(),
                ]
            }
            Database::Redis => vec![
                r#"args: [--protected-mode, "no", --appendonly, "yes", --appendfsync, always, --save, ""]"#.into(),
                "ready: Ready to accept connections".into(),
            ],
            Database::Mongodb => vec![
                "args: [--bind_ip_all, --dbpath=/data/db, --wiredTigerCacheSizeGB=0.25, --setParameter=diagnosticDataCollectionEnabled=false]".into(),
                r#"files: { db/: "" }"#.into(),
                "ready: Waiting for connections".into(),
            ],
        }
    }

    /// Like [`Database::role`], for the program `server`.
    fn role_of(self, server: &Path, has_service: bool) -> String {
        let (port, mut keys) = (self.port(), vec!["count: 1".to_string()]);
        keys.extend(has_service.then(|| "clients: false".into()));
        keys.extend(server.parent().and_then(own_prefix).map(|prefix| {
            let prefix = quote(&prefix.to_string_lossy());
            format!("mounts: {{ {prefix}: {prefix} }}")
        }));
        keys.push(format!("binary: {}", quote(&server.to_string_lossy())));
        keys.extend(self.keys(server));
        keys.push(format!("ports: {{ client: {port} }}"));
        keys.push(format!("publish: {{ {port}: {port} }}"));
        let login = match self {
            Database::Postgresql => "accepts any password",
            _ => "needs no password",
        };
        format!(
            "  # It {login}. Tests also reach it at localhost:{port}.\n  {HOST}:\n    {}\n",
            keys.join("\n    ")
        )
    }

    /// Returns the variables that name the database: `DATABASE_URL`, and then those of its own tools.
    pub(super) fn variables(self) -> Vec<(String, String)> {
        let address = format!("{HOST}:{}", self.port());
        let url = match self {
            Database::Postgresql => format!("postgresql://postgres@{address}/postgres"),
            Database::Mysql => format!("mysql://root@{address}/app"),
            Database::Redis => format!("redis://{address}/0"),
            // Without this option, a server acknowledges a write before it is durable.
            Database::Mongodb => format!("mongodb://{address}/app?journal=true"),
        };
        let own: &[(&str, &str)] = match self {
            Database::Postgresql => &[
                ("PGHOST", HOST),
                ("PGUSER", "postgres"),
                ("PGDATABASE", "postgres"),
                // The server has no certificate, and some drivers, such as lib/pq, require TLS by default.
                ("PGSSLMODE", "disable"),
            ],
            Database::Mysql => &[
                ("MYSQL_HOST", HOST),
                ("MYSQL_USER", "root"),
                ("MYSQL_DATABASE", "app"),
            ],
            Database::Redis => &[("REDIS_URL", &url)],
            Database::Mongodb => &[("MONGODB_URI", &url)],
        };
        let all = [("DATABASE_URL", &*url)]
            .into_iter()
            .chain(own.iter().copied());
        all.map(|(name, value)| (name.into(), value.into()))
            .collect()
    }

    /// Returns `text` with the role's address in place of the database's local one.
    pub(super) fn relocate(self, text: &str) -> String {
        let port = self.port();
        let replace =
            |text: String, host| text.replace(&format!("{host}:{port}"), &format!("{HOST}:{port}"));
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
            let role = Database::Postgresql.role_of(&Path::new(dir).join("postgres"), true);
            let mut lines = role.lines().map(str::trim);
            assert_eq!(lines.find(|line| line.starts_with("mounts")), expected);
        }
    }

    #[test]
    fn the_server_has_a_unicode_locale_and_its_clients_expect_no_tls() {
        let role = Database::Postgresql.role_of("/usr/bin/postgres".as_ref(), true);
        assert!(role.contains("--locale=C.UTF-8"), "{role}");
        let variable = ("PGSSLMODE".to_string(), "disable".to_string());
        assert!(Database::Postgresql.variables().contains(&variable));
    }
}
