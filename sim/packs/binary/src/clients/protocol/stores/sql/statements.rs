//! The tables of the generic workloads, and the statements that perform their operations.

use super::shape::{Column, Shape};
use crate::{
    clients::protocol::stores::items::{escape, item},
    file::{Dialect, SqlLevel},
};
use serde::Serialize;
use sha2::{Digest as _, Sha256};
use squall_generic::Request;

/// A statement that reads or changes a workload's data.
#[derive(Serialize)]
pub(crate) struct Statement {
    pub(super) sql: String,
    #[serde(flatten)]
    pub(super) shape: Shape,
}

impl Statement {
    /// Creates a statement that changes the row with one primary key, if a condition holds.
    fn change(sql: String) -> Statement {
        let shape = Shape {
            columns: &[],
            least: 0,
            most: Some(1),
        };
        Statement { sql, shape }
    }

    /// Declares that the statement's row exists, because the transaction has inserted or locked it.
    fn of_locked_row(mut self) -> Statement {
        self.shape.least = 1;
        self
    }
}

/// The statements of one operation.
///
/// Its result consists of the [items](crate::clients::protocol::stores::items) in the rows that they
/// return. A conditional operation ends without an effect at a statement that matches no row.
pub(crate) struct Statements {
    /// The statements that start a transaction, if there is one.
    pub(crate) begin: Vec<String>,
    pub(crate) body: Vec<Statement>,
    /// The statements to run first if the table is missing.
    pub(crate) create: Vec<String>,
    /// A query that succeeds if the server can serve the table.
    pub(super) probe: String,
}

/// The table of one workload. Each has the key `k` and the value `v`, and some have a row for each `id`.
struct Table {
    dialect: Dialect,
    name: String,
    has_ids: bool,
}

impl Table {
    fn create(&self, is_numeric: bool) -> String {
        let kind = match self.dialect {
            _ if is_numeric => "bigint",
            Dialect::Postgresql => "text",
            Dialect::Mysql => "longtext",
        };
        let id = if self.has_ids { "id bigint, " } else { "" };
        format!(
            "create table if not exists {} (k varchar(255), {id}v {kind}, primary key ({}))",
            self.name,
            self.primary_key()
        )
    }

    fn primary_key(&self) -> &'static str {
        if self.has_ids { "k, id" } else { "k" }
    }

    /// Inserts `rows`. One that exists gets the value `updated` instead.
    fn upsert(&self, rows: &[String], updated: &str) -> Statement {
        let count = rows.len() as u64;
        let (conflict, least, most) = match self.dialect {
            Dialect::Postgresql => {
                let conflict = format!("on conflict ({}) do update set", self.primary_key());
                (conflict, count, count)
            }
            // An updated row counts twice, and an unchanged one may not count.
            Dialect::Mysql => ("on duplicate key update".to_string(), 0, 2 * count),
        };
        let (name, rows) = (&self.name, rows.join(", "));
        Statement {
            sql: format!("insert into {name} values {rows} {conflict} v = {updated}"),
            shape: Shape {
                columns: &[],
                least,
                most: Some(most),
            },
        }
    }

    fn append(&self, key: &str, text: &str) -> Statement {
        let joined = format!("concat({}.v, '{text}')", self.name);
        self.upsert(&[format!("('{}', '{text}')", escape(key))], &joined)
    }

    fn select(&self, (names, columns): (&str, &'static [Column]), key: &str) -> Statement {
        let (table, key) = (&self.name, escape(key));
        Statement {
            sql: format!("select {names} from {table} where k = '{key}'"),
            shape: Shape {
                columns,
                least: 0,
                most: (!self.has_ids).then_some(1),
            },
        }
    }
}

/// Returns the number of the row that holds a member of a set, which may be too long for an index.
fn member_id(value: &str) -> i64 {
    let hash = Sha256::digest(value);
    i64::from_be_bytes(*hash.first_chunk().expect("a hash has 32 bytes")) & i64::MAX
}

impl Statements {
    /// `level` replaces the one that the request's guarantee needs.
    pub(crate) fn of(
        request: &Request,
        (dialect, database): (Dialect, &str),
        level: Option<SqlLevel>,
    ) -> Statements {
        let name = format!("squall_{}", request.workload.replace('-', "_"));
        let database = format!("`{}`", database.replace('`', "``"));
        let (name, create_database) = match dialect {
            Dialect::Postgresql => (name, None),
            Dialect::Mysql => (
                format!("{database}.{name}"),
                Some(format!("create database if not exists {database}")),
            ),
        };
        let table = Table {
            has_ids: matches!(request.workload, "set" | "bank"),
            dialect,
            name,
        };
        let body = body(request, &table);
        let level = match level.unwrap_or(SqlLevel::for_guarantee(request.guarantee)) {
            // No guarantee of a bank allows a read to see half of a transfer.
            SqlLevel::ReadUncommitted if request.workload == "bank" => SqlLevel::ReadCommitted,
            level => level,
        }
        .name();
        let begin = match (dialect, request.workload) {
            (Dialect::Postgresql, "list-append" | "bank") => {
                vec![format!("begin isolation level {level}")]
            }
            (Dialect::Mysql, "list-append" | "bank") => {
                vec![
                    format!("set transaction isolation level {level}"),
                    "begin".into(),
                ]
            }
            _ => Vec::from_iter((body.len() > 1).then(|| "begin".into())),
        };
        let create_table = table.create(matches!(request.workload, "counter" | "bank"));
        let create = create_database.into_iter().chain([create_table]).collect();
        Statements {
            probe: table.select(("k", &[]), "").sql,
            begin,
            body,
            create,
        }
    }
}

fn body(request: &Request, table: &Table) -> Vec<Statement> {
    let (name, key, value) = (&table.name, escape(&request.key), item(&request.value));
    let (own, owner) = (format!("where k = '{key}'"), item(&request.owner));
    let change = Statement::change;
    vec![match request.names() {
        ("bank", "read") => table.select(("id, v", &[Column::Integer; 2]), &request.key),
        ("counter", "read") => table.select(("v", &[Column::Integer]), &request.key),
        ("list-append", "read") => table.select(("v", &[Column::Items]), &request.key),
        (_, "read") => table.select(("v", &[Column::Item]), &request.key),
        (_, "write") => table.upsert(&[format!("('{key}', '{value}')")], &format!("'{value}'")),
        (_, "cas") => {
            let expected = item(&request.expected);
            change(format!(
                "update {name} set v = '{value}' {own} and v = '{expected}'"
            ))
        }
        (_, "delete") => change(format!("delete from {name} {own}")),
        (_, "add") => {
            let row = format!("('{key}', {}, '{value}')", member_id(&request.value));
            table.upsert(&[row], &format!("{name}.v"))
        }
        (_, "increment") => table.upsert(&[format!("('{key}', 1)")], &format!("{name}.v + 1")),
        (_, "append" | "enqueue") => table.append(&request.key, &value),
        (_, "dequeue") => {
            let first = "substring(v from 1 for position(',' in v))";
            let mut read = table.select((first, &[Column::Items]), &request.key);
            read.sql += " for update";
            let rest = "substring(v from position(',' in v) + 1)";
            return vec![
                // This locks the row even if it is missing.
                table.append(&request.key, ""),
                read.of_locked_row(),
                change(format!("update {name} set v = {rest} {own}")),
            ];
        }
        (_, "acquire") => change(match table.dialect {
            Dialect::Postgresql => {
                format!("insert into {name} values ('{key}', '{owner}') on conflict do nothing")
            }
            Dialect::Mysql => format!("insert ignore into {name} values ('{key}', '{owner}')"),
        }),
        (_, "release") => change(format!("delete from {name} {own} and v = '{owner}'")),
        (_, "txn") => {
            let steps = request.steps.iter().map(|step| match step.op {
                "read" => table.select(("v", &[Column::Items]), &step.key),
                _ => table.append(&step.key, &item(&step.value)),
            });
            return steps.collect();
        }
        (_, "transfer") => {
            let number = |field| request.number(field).unwrap_or_default();
            let [from, to, amount] = ["from", "to", "amount"].map(number);
            // Locking the accounts in one order avoids deadlocks.
            let rows = [from.min(to), from.max(to)].map(|id| format!("('{key}', {id}, 100)"));
            let update = format!("update {name} set v = v");
            return vec![
                table.upsert(&rows, &format!("{name}.v")),
                change(format!(
                    "{update} - {amount} {own} and id = {from} and v >= {amount}"
                )),
                change(format!("{update} + {amount} {own} and id = {to}")).of_locked_row(),
            ];
        }
        (workload, op) => unreachable!("`{workload}` has no operation `{op}`"),
    }]
}
