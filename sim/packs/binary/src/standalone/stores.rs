//! Describes the requests of the built-in clients as data, which a script sends.

use super::programs::Programs;
use crate::{
    clients::protocol::stores::{
        redis,
        s3::{self, Bucket, Key},
        sql::{self, Login, Statements},
        suits_a_replica,
    },
    file::{Store, with_params},
    template::Values,
};
use serde_json::{Value as Json, json};
use squall_generic::{Request, Returns};
use squall_history::Op;

pub(super) struct StoreRequests<'a> {
    store: &'a Store,
    values: Values,
}

impl<'a> StoreRequests<'a> {
    pub(super) fn of(programs: &Programs<'a>) -> Option<StoreRequests<'a>> {
        let document = programs.document();
        let values = programs.topology.client_values(&document.peers);
        Some(StoreRequests {
            store: document.protocol.store.as_ref()?,
            values: with_params(values, &document.revealed(programs.plan.params())),
        })
    }

    /// Returns false for an operation that takes a conditional write.
    pub(super) fn can_perform(&self, op: &Op) -> bool {
        op.get().is_none_or(|it| !self.describe(it).is_null())
    }

    /// Returns the login, and the meaning of errors.
    pub(super) fn settings(&self) -> Json {
        match self.store {
            Store::Redis(options) => json!({
                "login": redis::login(options, &self.values),
                "primary": options.primary.as_ref().map(|it| it.expand(&self.values)),
            }),
            Store::Sql(dialect, options) => {
                let (login, rules) = (
                    Login::new(*dialect, options, &self.values),
                    sql::rules(*dialect),
                );
                json!({
                    "user": login.user,
                    "password": login.password,
                    "database": login.database,
                    "read_only": rules.read_only,
                    "missing": rules.missing,
                    "failures": rules.failures,
                })
            }
            Store::S3(options) => json!({
                "key": Key::of(options, &self.values).map(|it| [it.id, it.secret, it.region]),
                "create": Bucket(options.bucket.expand(&self.values)).create().to_json(),
                "failures": s3::FAILURES,
            }),
        }
    }

    /// Returns what the client sends for `request`, or null if a script cannot send it.
    pub(super) fn describe(&self, request: &Request) -> Json {
        let mut all = match self.store {
            Store::Redis(_) => {
                let command = redis::command(request);
                json!({
                    "failures": Vec::from_iter(redis::failures(&command)),
                    "command": command,
                    "shape": redis::Shape::of(request),
                })
            }
            Store::Sql(dialect, options) => {
                let database = Login::new(*dialect, options, &self.values).database;
                let Statements {
                    begin,
                    body,
                    create,
                    ..
                } = Statements::of(request, (*dialect, &database), options.level(&self.values));
                json!({ "begin": begin, "body": body, "create": create })
            }
            Store::S3(options) => {
                match Bucket(options.bucket.expand(&self.values)).plain(request) {
                    Some(request) => request.to_json(),
                    None => return Json::Null,
                }
            }
        };
        all["suits_replica"] = suits_a_replica(request).into();
        all["returns"] = match request.operation().returns {
            Returns::Applied | Returns::Grant => "flag",
            Returns::Value | Returns::Count => "text",
            _ => "list",
        }
        .into();
        all
    }
}
