//! The options of the built-in clients for Redis, SQL and S3, and the workloads that they perform.

use super::template::{Template, Values};
use serde_json::Value as Json;
use serde_yaml::Value as Yaml;
use squall_generic::{Guarantee, WorkloadSpec};
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Arguments, Value, arguments, default_arguments, schema},
    yaml::Node,
};

arguments! {
    /// The options of the client for Redis.
    pub struct RedisOptions, "`redis`" {
        /// the user of an access control list
        user: Option<Template>,
        /// the password of the servers and the sentinels
        password: Option<Template>,
        /// the name under which the sentinels monitor the primary. It is needed if they monitor several
        primary: Option<Template>,
    }
    check |options, check| {
        if options.user.is_some() && options.password.is_none() {
            check.error("user", "`user` needs a `password`");
        }
    }
}

arguments! {
    /// The options of a client for SQL.
    pub struct SqlOptions, "a client for SQL" {
        /// the user. If omitted, `postgres` for PostgreSQL and `root` for MySQL
        user: Option<Template>,
        /// the user's password
        password: Option<Template>,
        /// the database for the client's tables. If omitted, `postgres` for PostgreSQL and
        /// `squall` for MySQL
        database: Option<Template>,
        /// the level of all transactions: `serializable`, `repeatable read`, `read committed` or
        /// `read uncommitted`. If omitted, that of each workload
        isolation: Option<Template>,
    }
}

arguments! {
    /// The options of the client for S3.
    pub struct S3Options, "`s3`" {
        /// the id of the key that signs requests. If omitted, they are anonymous
        access_key: Option<Template>,
        /// the secret of that key
        secret_key: Option<Template>,
        /// the region in signatures
        region: Template = Template::literal("us-east-1"),
        /// the bucket, which the client creates if it is missing
        bucket: Template = Template::literal("squall"),
        /// whether a PUT obeys `If-Match` and `If-None-Match`. Without them, the client can
        /// perform only registers and sets
        conditional_writes: bool = true,
    }
    check |options, check| {
        match (&options.access_key, &options.secret_key) {
            (Some(_), None) => _ = check.error("access_key", "`access_key` needs a `secret_key`"),
            (None, Some(_)) => _ = check.error("secret_key", "`secret_key` needs an `access_key`"),
            _ => {}
        }
    }
}

/// A dialect of SQL, with its protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialect {
    /// That of PostgreSQL.
    Postgresql,
    /// That of MySQL and MariaDB.
    Mysql,
}

/// An isolation level that SQL can request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SqlLevel {
    /// The level of this name.
    ReadUncommitted,
    /// The level of this name.
    ReadCommitted,
    /// The level of this name.
    RepeatableRead,
    /// The level of this name.
    Serializable,
}

impl SqlLevel {
    pub(super) const ALL: [SqlLevel; 4] = [
        SqlLevel::Serializable,
        SqlLevel::RepeatableRead,
        SqlLevel::ReadCommitted,
        SqlLevel::ReadUncommitted,
    ];

    /// Returns the level's name in SQL.
    pub fn name(self) -> &'static str {
        match self {
            SqlLevel::ReadUncommitted => "read uncommitted",
            SqlLevel::ReadCommitted => "read committed",
            SqlLevel::RepeatableRead => "repeatable read",
            SqlLevel::Serializable => "serializable",
        }
    }

    /// Reads a name as SQL or a scenario spells it.
    pub fn parse(name: &str) -> Option<SqlLevel> {
        let name = name.replace(['-', '_'], " ").to_lowercase();
        SqlLevel::ALL.into_iter().find(|it| it.name() == name)
    }

    /// Returns the level at which a database is expected to give `guarantee`.
    pub fn for_guarantee(guarantee: Guarantee) -> SqlLevel {
        match guarantee {
            Guarantee::ReadUncommitted => SqlLevel::ReadUncommitted,
            Guarantee::ReadCommitted => SqlLevel::ReadCommitted,
            Guarantee::RepeatableRead
            | Guarantee::SnapshotIsolation
            | Guarantee::StrongSessionSnapshotIsolation => SqlLevel::RepeatableRead,
            _ => SqlLevel::Serializable,
        }
    }

    /// Returns the options of `list-append` that check what `dialect` documents for this level.
    fn list_options(self, dialect: Dialect) -> &'static str {
        match (self, dialect) {
            (SqlLevel::Serializable, _) => "{ max_steps: 4, isolation: serializable }",
            (SqlLevel::RepeatableRead, Dialect::Postgresql) => {
                "{ max_steps: 4, isolation: snapshot-isolation }"
            }
            (SqlLevel::ReadUncommitted, Dialect::Mysql) => {
                "{ max_steps: 4, isolation: read-uncommitted }"
            }
            // At repeatable read, a write in InnoDB sees rows that are newer than its snapshot.
            _ => "{ max_steps: 4, isolation: read-committed }",
        }
    }
}

/// A built-in client, with its options.
#[derive(Clone, Debug, PartialEq)]
pub enum Store {
    /// `protocol: redis`.
    Redis(RedisOptions),
    /// `protocol: postgresql` or `mysql`.
    Sql(Dialect, SqlOptions),
    /// `protocol: s3`.
    S3(S3Options),
}

type Reader = fn(&mut Decoder, Option<&Node>) -> Option<Store>;

fn options<T: Arguments + Value>(decoder: &mut Decoder, node: Option<&Node>) -> Option<T> {
    node.map_or_else(|| Some(default_arguments()), |it| Value::read(decoder, it))
}

impl Store {
    /// Returns the function that reads the options of `protocol`, if it has a built-in client.
    pub(super) fn reader(protocol: &str) -> Option<Reader> {
        Some(match protocol {
            "redis" => |decoder, node| options(decoder, node).map(Store::Redis),
            "postgresql" => {
                |decoder, node| Some(Store::Sql(Dialect::Postgresql, options(decoder, node)?))
            }
            "mysql" => |decoder, node| Some(Store::Sql(Dialect::Mysql, options(decoder, node)?)),
            "s3" => |decoder, node| options(decoder, node).map(Store::S3),
            _ => return None,
        })
    }

    pub(super) fn write(&self) -> Yaml {
        match self {
            Store::Redis(options) => options.write(),
            Store::Sql(_, options) => options.write(),
            Store::S3(options) => options.write(),
        }
    }

    pub(super) fn schema(vocabulary: &Vocabulary) -> Json {
        let all = [
            ("redis", RedisOptions::schema(vocabulary)),
            ("postgresql", SqlOptions::schema(vocabulary)),
            ("mysql", SqlOptions::schema(vocabulary)),
            ("s3", S3Options::schema(vocabulary)),
        ];
        schema::closed(
            all.map(|it| (it.0.to_string(), it.1)).into_iter().collect(),
            &[],
        )
    }

    /// Returns the port that is registered for the protocol.
    pub(super) fn default_port(&self) -> Option<u16> {
        match self {
            Store::Redis(_) => Some(6379),
            Store::Sql(Dialect::Postgresql, _) => Some(5432),
            Store::Sql(Dialect::Mysql, _) => Some(3306),
            Store::S3(_) => None,
        }
    }

    /// Returns the options that can have placeholders.
    pub(super) fn templates(&self) -> Vec<&Template> {
        match self {
            Store::Redis(it) => {
                let all = [&it.user, &it.password, &it.primary];
                all.into_iter().flatten().collect()
            }
            Store::Sql(_, it) => {
                let all = [&it.user, &it.password, &it.database, &it.isolation];
                all.into_iter().flatten().collect()
            }
            Store::S3(it) => {
                let keys = it.access_key.iter().chain(&it.secret_key);
                keys.chain([&it.region, &it.bucket]).collect()
            }
        }
    }

    /// Returns the operations of `workload` that the client performs, if it performs any.
    pub(super) fn operations(&self, workload: &WorkloadSpec) -> Option<Vec<&'static str>> {
        let all = workload.operations.iter().map(|it| it.name);
        match (self, workload.name) {
            (Store::S3(it), "register" | "set") if !it.conditional_writes => {
                Some(all.filter(|it| *it != "cas").collect())
            }
            (Store::S3(it), _) if !it.conditional_writes => None,
            (Store::S3(_), _) => Some(all.filter(|it| *it != "txn").collect()),
            _ => Some(all.collect()),
        }
    }

    /// Returns the reason why the client does not perform the other operations.
    pub fn why_unsupported(&self) -> &'static str {
        match self {
            Store::S3(it) if !it.conditional_writes => "it needs `conditional_writes`",
            _ => "S3 has no transactions, so `max_steps` must be 1",
        }
    }

    /// Returns the options, in YAML, with which `workload` checks what the protocol guarantees.
    /// `values` has the defaults of the parameters.
    pub fn workload_defaults(
        &self,
        workload: &WorkloadSpec,
        values: &Values,
    ) -> Option<&'static str> {
        match (self, workload.name) {
            (Store::S3(_), "register" | "set") => Some("{ consistency: read-after-write }"),
            (Store::Sql(dialect, options), "list-append") => {
                let level = options.level(values).unwrap_or(SqlLevel::Serializable);
                Some(level.list_options(*dialect))
            }
            _ => None,
        }
    }
}

impl SqlOptions {
    /// Returns the level that `isolation` names, if it is given and valid.
    pub fn level(&self, values: &Values) -> Option<SqlLevel> {
        SqlLevel::parse(&self.isolation.as_ref()?.try_expand(values).ok()?)
    }
}
