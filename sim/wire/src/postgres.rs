//! Describes the messages of PostgreSQL's protocol, which the `pgwire` crate parses.

use crate::{
    ConnectionEnd,
    description::{Description, show_value, whole_value},
    statement::{Response, Role, Statement, sql::Session},
};
use bytes::BytesMut;
use pgwire::messages::{
    DecodeContext, PgWireBackendMessage as Backend, PgWireFrontendMessage as Frontend,
    ProtocolVersion, SslNegotiationMetaMessage as Negotiation,
    extendedquery::Bind,
    response::{GssEncResponse, SslResponse, TransactionStatus},
};
use std::collections::BTreeMap;

struct Portal {
    /// The text of its statement, if that is known.
    sql: Option<String>,
    bind: Bind,
}

/// The state of one connection.
pub(crate) struct Postgres {
    context: DecodeContext,
    /// The text of each prepared statement, by name.
    statements: BTreeMap<Option<String>, String>,
    /// The statements that have their parameters and have not begun to run, by the name of their portal.
    portals: BTreeMap<Option<String>, Portal>,
    session: Session,
    /// True if the last statement was a prepared one.
    is_extended: bool,
    /// True once the rest of the connection is encrypted.
    is_encrypted: bool,
}

impl Postgres {
    pub(crate) fn new() -> Postgres {
        Postgres {
            context: DecodeContext::new(ProtocolVersion::PROTOCOL3_0),
            statements: BTreeMap::new(),
            portals: BTreeMap::new(),
            session: Session::default(),
            is_extended: false,
            is_encrypted: false,
        }
    }

    /// Moves the whole messages in `buffer` to `out`. Returns `None` if the bytes are malformed.
    pub(crate) fn describe(
        &mut self,
        by: ConnectionEnd,
        buffer: &mut BytesMut,
        out: &mut Description,
    ) -> Option<()> {
        while !self.is_encrypted {
            let is_whole = match by {
                ConnectionEnd::Client => (Frontend::decode(buffer, &self.context).ok()?)
                    .map(|message| self.request(message, out)),
                ConnectionEnd::Server => (Backend::decode(buffer, &self.context).ok()?)
                    .map(|message| self.response(message, out)),
            };
            if is_whole.is_none() {
                return Some(());
            }
        }
        buffer.is_empty().then_some(())
    }

    fn request(&mut self, message: Frontend, out: &mut Description) {
        let context = &mut self.context;
        match message {
            Frontend::SslNegotiation(Negotiation::None) => context.awaiting_frontend_ssl = false,
            Frontend::SslNegotiation(kind) => {
                context.awaiting_backend_ssl_response = matches!(kind, Negotiation::PostgresSsl(_));
                context.awaiting_backend_gss_response = !context.awaiting_backend_ssl_response;
                out.push_routine("requests encryption");
            }
            Frontend::Startup(startup) => {
                context.awaiting_frontend_startup = false;
                if startup.protocol_number_minor > 0 {
                    context.protocol_version = ProtocolVersion::PROTOCOL3_2;
                }
                let user = startup.parameters.get("user").map_or("", String::as_str);
                out.push_routine(&format!("logs in as {}", show_value(user.as_bytes())));
                out.add_role(Role::Sync);
            }
            Frontend::PasswordMessageFamily(_) => out.push_routine("password"),
            Frontend::CancelRequest(_) => out.push("cancels a query"),
            Frontend::Query(query) => {
                self.is_extended = false;
                out.add_statements(|| self.classify(&query.query, ""));
                out.add_role(Role::Sync);
                push_statement(&query.query, "", out);
            }
            Frontend::Parse(parse) => {
                out.push_routine("prepare");
                self.statements.insert(parse.name, parse.query);
            }
            Frontend::Bind(bind) => {
                out.push_routine("continue");
                let sql = self.statements.get(&bind.statement_name).cloned();
                self.portals
                    .insert(bind.portal_name.clone(), Portal { sql, bind });
            }
            Frontend::Execute(execute) => self.execute(&execute.name, out),
            Frontend::Sync(_) => {
                out.add_role(Role::Sync);
                out.push_routine("continue");
            }
            Frontend::CopyData(copy) => {
                out.add_role(Role::Data);
                out.push(&format!("copy {}", show_value(&copy.data)));
            }
            // The server has ignored any `Sync` since the start of the copy.
            Frontend::CopyDone(_) | Frontend::CopyFail(_) if self.is_extended => {
                out.add_role(Role::Unpaired);
                out.push_routine("continue");
            }
            Frontend::Terminate(_) => out.push_routine("logs out"),
            _ => out.push_routine("continue"),
        }
    }

    /// Returns the statements in `sql`. A text without any still gets a response.
    fn classify(&mut self, sql: &str, parameters: &str) -> Vec<Statement> {
        let mut all = self.session.classify(sql, parameters);
        all.extend(all.is_empty().then(|| Statement::new(Role::Routine)));
        all
    }

    fn execute(&mut self, portal: &Option<String>, out: &mut Description) {
        self.is_extended = true;
        let Some(Portal { sql, bind }) = self.portals.remove(portal) else {
            // This fetches more rows.
            out.add_role(Role::Routine);
            return out.push_routine("continue");
        };
        let parameters = || bind.parameters.iter().map(|value| value.as_deref());
        out.add_statements(|| {
            let values = format!(" {}", list(parameters(), whole_value));
            let all = sql.as_ref().map(|sql| self.classify(sql, &values));
            // The semicolons of one statement are in the body of a function or a rule.
            all.filter(|all| all.len() == 1)
                .unwrap_or_else(|| vec![Statement::unknown("statement")])
        });
        let values = if bind.parameters.is_empty() {
            String::new()
        } else {
            format!(" with {}", list(parameters(), show_value))
        };
        push_statement(sql.as_deref().unwrap_or("?"), &values, out);
    }

    fn response(&mut self, message: Backend, out: &mut Description) {
        match message {
            Backend::SslResponse(response) => self.negotiate(response == SslResponse::Accept, out),
            Backend::GssEncResponse(it) => self.negotiate(it == GssEncResponse::Accept, out),
            Backend::DataRow(row) => out.push(&list(columns(&row.data), show_value)),
            Backend::CommandComplete(done) => {
                out.push(&done.tag);
                let is_empty = done.tag.ends_with(" 0") || done.tag == "ROLLBACK";
                out.add_response(|| Response::Provisional { is_empty });
            }
            Backend::EmptyQueryResponse(_) | Backend::PortalSuspended(_) => {
                out.push_routine("ok");
                out.add_response(|| Response::Provisional { is_empty: false });
            }
            Backend::ReadyForQuery(ready) => {
                out.push_routine("ok");
                let is_in_transaction = ready.status != TransactionStatus::Idle;
                out.add_response(|| Response::Ready { is_in_transaction });
            }
            Backend::ErrorResponse(error) => {
                out.push(&diagnostic(&error.fields));
                out.add_response(|| {
                    if error.fields.iter().any(leaves_outcome_open) {
                        Response::Unknown
                    } else {
                        Response::Aborted
                    }
                });
            }
            Backend::NoticeResponse(notice) => out.push(&diagnostic(&notice.fields)),
            Backend::NotificationResponse(it) => {
                let payload = show_value(it.payload.as_bytes());
                out.push(&format!("NOTIFY {} {payload}", it.channel));
            }
            Backend::CopyData(copy) => out.push(&format!("copy {}", show_value(&copy.data))),
            _ => out.push_routine("ok"),
        }
    }

    fn negotiate(&mut self, is_accepted: bool, out: &mut Description) {
        self.context.awaiting_backend_ssl_response = false;
        self.context.awaiting_backend_gss_response = false;
        self.is_encrypted = is_accepted;
        out.push_routine(if is_accepted { "yes" } else { "no" });
    }
}

/// Returns whether an error with this field can follow a successful commit: the end of the session,
/// a pooler's lost connection, or `statement_completion_unknown`.
fn leaves_outcome_open((kind, text): &(u8, String)) -> bool {
    match kind {
        b'S' | b'V' => text == "FATAL" || text == "PANIC",
        b'C' => text.starts_with("080") || text == "40003",
        _ => false,
    }
}

fn push_statement(sql: &str, values: &str, out: &mut Description) {
    let text = Vec::from_iter(sql.split_whitespace()).join(" ") + values;
    if text.eq_ignore_ascii_case("begin") {
        out.push_routine(&text)
    } else {
        out.push(&text)
    }
}

/// Returns the values of a row. Each follows its length, which is negative for a null.
fn columns(mut row: &[u8]) -> impl Iterator<Item = Option<&[u8]>> {
    std::iter::from_fn(move || {
        let (length, rest) = row.split_first_chunk()?;
        let length = usize::try_from(i32::from_be_bytes(*length)).ok();
        let (value, rest) = rest.split_at_checked(length.unwrap_or(0))?;
        row = rest;
        Some(length.map(|_| value))
    })
}

fn list<'v>(values: impl Iterator<Item = Option<&'v [u8]>>, format: fn(&[u8]) -> String) -> String {
    let show = |value: Option<&[u8]>| match value {
        None => "NULL".to_string(),
        // These are the binary forms of `integer` and `bigint`. No text starts with a zero byte.
        Some(bytes @ [0, ..]) if matches!(bytes.len(), 4 | 8) => {
            let number = bytes.iter().fold(0, |sum, it| sum << 8 | u64::from(*it));
            number.to_string()
        }
        Some(bytes) => format(bytes),
    };
    format!("({})", Vec::from_iter(values.map(show)).join(", "))
}

/// Formats the severity, the code and the message of an error or a notice.
fn diagnostic(fields: &[(u8, String)]) -> String {
    let field = |kind: u8| fields.iter().find(|it| it.0 == kind).map_or("", |it| &it.1);
    format!("{} {}: {}", field(b'S'), field(b'C'), field(b'M'))
}
