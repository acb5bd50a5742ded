//! The client for SQL databases.

mod mysql;
mod postgresql;
mod reply;
mod shape;
mod statements;

pub(crate) use reply::{Login, Rules};
pub(crate) use statements::Statements;

use super::{items::to_result, response, stream::Stream, suits_a_replica};
use crate::{
    clients::protocol::{http::Network, sender::Attempted},
    file::{Dialect, SqlLevel, SqlOptions},
    template::Values,
};
use reply::{Error, Rows};
use squall_env::LocalInstant;
use squall_generic::{Request, Response, Returns};
use squall_run::retry::AttemptError::{Retryable, Unknown};
use statements::Statement;
use std::{collections::BTreeMap, net::SocketAddr};

pub(crate) fn rules(dialect: Dialect) -> &'static Rules {
    match dialect {
        Dialect::Postgresql => &postgresql::RULES,
        Dialect::Mysql => &mysql::RULES,
    }
}

/// The checked result of a statement of an operation's body.
struct Found {
    values: Vec<String>,
    /// The number of rows that it has returned or matched.
    count: u64,
}

struct Connection {
    stream: Stream,
    dialect: Dialect,
    /// True once the server has been found to accept writes.
    is_primary: bool,
    /// True while a statement that commits has no response. After an earlier error, the server
    /// rolls the transaction back.
    is_committing: bool,
}

impl Connection {
    async fn query(&mut self, sql: &str) -> Result<Rows, Error> {
        match self.dialect {
            Dialect::Postgresql => postgresql::query(&mut self.stream, sql).await,
            Dialect::Mysql => mysql::query(&mut self.stream, sql).await,
        }
    }

    /// Returns the result of each statement of the body, or `None` if a condition did not hold.
    async fn run(
        &mut self,
        statements: &Statements,
        is_conditional: bool,
    ) -> Result<Option<Vec<Found>>, Error> {
        let (is_transaction, mut all) = (!statements.begin.is_empty(), Vec::new());
        self.is_committing = false;
        for sql in &statements.begin {
            self.query(sql).await?;
        }
        self.is_committing = !is_transaction;
        for Statement { sql, shape } in &statements.body {
            let rows = self.query(sql).await?;
            let malformed = |problem| Error::Malformed(format!("{problem} for `{sql}`"));
            let (values, count) = (shape.values(&rows).map_err(malformed)?, rows.count);
            if is_conditional && count == 0 {
                if is_transaction {
                    self.query("rollback").await?;
                }
                return Ok(None);
            }
            all.push(Found { values, count });
        }
        self.is_committing = true;
        if is_transaction {
            self.query("commit").await?;
        }
        Ok(Some(all))
    }

    /// Like [`run`](Self::run), but creates a missing table.
    async fn perform(
        &mut self,
        statements: &Statements,
        is_conditional: bool,
    ) -> Result<Option<Vec<Found>>, Error> {
        match self.run(statements, is_conditional).await {
            Err(error) if error.is_among(rules(self.dialect).missing) => {}
            result => return result,
        }
        self.is_committing = false;
        self.query("rollback").await?;
        // A replica has yet to receive the table, and must not create its own.
        if !self.is_primary {
            return Ok(Some(Vec::new()));
        }
        for sql in &statements.create {
            self.query(sql).await?;
        }
        self.run(statements, is_conditional).await
    }
}

pub(super) struct SqlClient {
    dialect: Dialect,
    login: Login,
    level: Option<SqlLevel>,
    idle: BTreeMap<SocketAddr, Connection>,
}

impl SqlClient {
    pub(super) fn new(dialect: Dialect, options: &SqlOptions, values: &Values) -> SqlClient {
        SqlClient {
            dialect,
            login: Login::new(dialect, options, values),
            level: options.level(values),
            idle: BTreeMap::new(),
        }
    }

    pub(super) fn close(&mut self) {
        self.idle.clear();
    }

    async fn connect(
        &mut self,
        net: &Network,
        address: SocketAddr,
        deadline: LocalInstant,
    ) -> Result<Connection, String> {
        if let Some(mut idle) = self.idle.remove(&address)
            && idle.stream.resume(deadline).await
        {
            return Ok(idle);
        }
        let mut stream = Stream::connect(net, address, deadline).await?;
        let result = match self.dialect {
            Dialect::Postgresql => postgresql::log_in(&mut stream, &self.login).await,
            Dialect::Mysql => mysql::log_in(&mut stream, &self.login).await,
        };
        result.map_err(|error| format!("cannot log in to {address}: {error}"))?;
        Ok(Connection {
            stream,
            dialect: self.dialect,
            is_primary: false,
            is_committing: false,
        })
    }

    pub(super) async fn attempt(
        &mut self,
        net: &Network,
        request: &Request,
        address: SocketAddr,
        deadline: LocalInstant,
    ) -> Attempted {
        let (rules, describe) = (rules(self.dialect), |it: Error| format!("{address}: {it}"));
        let mut connection = (self.connect(net, address, deadline).await).map_err(Retryable)?;
        connection.is_primary &= !rules.demotes_silently;
        if !connection.is_primary && !suits_a_replica(request) {
            let rows = connection.query(rules.read_only).await;
            let rows = rows.map_err(|it| Retryable(describe(it)))?.rows;
            let [Some(state)] = &rows.concat()[..] else {
                let problem = format!("`{}` returned {rows:?}", rules.read_only);
                return Err(Retryable(describe(problem.into())));
            };
            connection.is_primary = state == "0" || state.eq_ignore_ascii_case("off");
            if !connection.is_primary {
                self.idle.insert(address, connection);
                return Err(Retryable(format!("{address} is read-only")));
            }
        }
        let database = (self.dialect, &*self.login.database);
        let statements = Statements::of(request, database, self.level);
        let is_conditional = request.operation().is_conditional();
        let error = match connection.perform(&statements, is_conditional).await {
            Ok(found) => {
                self.idle.insert(address, connection);
                return Ok(found.map_or(Response::Applied(false), |it| result(request, it)));
            }
            // The end of the connection rolls an open transaction back.
            Err(Error::Malformed(problem)) => return Ok(Response::malformed(problem)),
            Err(error) => error,
        };
        let mut is_unknown = connection.is_committing && !error.is_among(rules.failures);
        if matches!(error, Error::Server(..)) && connection.query("rollback").await.is_ok() {
            let is_doubtful = is_unknown && error.is_among(rules.conflicts);
            if !is_doubtful || connection.query(&statements.probe).await.is_ok() {
                // The server may have become a replica.
                (is_unknown, connection.is_primary) = (is_unknown && !is_doubtful, false);
                self.idle.insert(address, connection);
            }
        }
        Err(if is_unknown { Unknown } else { Retryable }(describe(
            error,
        )))
    }
}

fn result(request: &Request, all: Vec<Found>) -> Response {
    let has_matched = all.iter().any(|it| it.count > 0);
    let values = all.into_iter().map(|it| it.values);
    let value = match request.operation().returns {
        Returns::Applied | Returns::Grant => true.into(),
        Returns::Removal if !has_matched => return Response::Absent,
        Returns::Steps => values.collect(),
        returns => to_result(returns, values.flatten().collect()),
    };
    response(request, &value)
}
