//! The client's side of PostgreSQL's protocol: the login, and simple queries.

use super::reply::{Error, Login, Rows, Rules};
use crate::clients::protocol::stores::stream::Stream;
use base64::prelude::{BASE64_STANDARD as BASE64, Engine as _};
use bytes::{Buf as _, Bytes, BytesMut};
use hmac_sha256::{HMAC, Hash};
use md5::{Digest as _, Md5};
use pgwire::messages::{
    DecodeContext, Message, PgWireBackendMessage as Backend, ProtocolVersion,
    data::DataRow,
    response::ErrorResponse,
    simplequery::Query,
    startup::{Authentication, Password, SASLInitialResponse, SASLResponse, Startup},
};

/// The codes are those of the manual's appendix "PostgreSQL Error Codes".
pub(super) const RULES: Rules = Rules {
    read_only: "show transaction_read_only",
    demotes_silently: false,
    conflicts: &[],
    missing: &["42P01"],
    // A violated constraint, a read-only server, a serialization failure, a deadlock, an invalid
    // statement, and an unavailable lock. A full disk or a shutdown can strike after the commit.
    failures: &["23", "25006", "40001", "40P01", "42", "55P03"],
};

/// The most rounds of hashing that a server may demand for a password.
const ROUNDS_MAX: u32 = 1_000_000;

async fn send(stream: &mut Stream, message: impl Message) -> Result<(), String> {
    let mut bytes = BytesMut::new();
    message.encode(&mut bytes).map_err(|it| it.to_string())?;
    stream.send(&bytes).await
}

async fn receive(stream: &mut Stream) -> Result<Backend, String> {
    let context = DecodeContext::new(ProtocolVersion::PROTOCOL3_0);
    let malformed = |error| format!("the response is not in PostgreSQL's protocol: {error}");
    let decode = |bytes: &mut BytesMut| Backend::decode(bytes, &context).map_err(malformed);
    stream.receive(decode).await
}

fn server_error(response: &ErrorResponse) -> Error {
    let field = |tag| response.fields.iter().find(|it| it.0 == tag);
    let [code, message] = b"CM".map(|tag| field(tag).map(|it| it.1.clone()).unwrap_or_default());
    Error::Server(code, message)
}

/// Returns the last message of SCRAM-SHA-256 (RFC 5802), which follows `first` and `challenge`.
fn scram_proof(password: &str, first: &str, challenge: &str) -> Option<String> {
    let field = |name| challenge.split(',').find_map(|it| it.strip_prefix(name));
    let rounds = field("i=")?.parse().ok().filter(|it| *it <= ROUNDS_MAX)?;
    let xor = |a: [u8; 32], b: [u8; 32]| std::array::from_fn(|i| a[i] ^ b[i]);
    let salt = [BASE64.decode(field("s=")?).ok()?, vec![0, 0, 0, 1]].concat();
    let mut round = HMAC::mac(salt, password);
    let mut salted = round;
    for _ in 1..rounds {
        round = HMAC::mac(round, password);
        salted = xor(salted, round);
    }
    let (key, last) = (
        HMAC::mac("Client Key", salted),
        format!("c=biws,r={}", field("r=")?),
    );
    let signature = HMAC::mac(format!("{first},{challenge},{last}"), Hash::hash(&key));
    Some(format!("{last},p={}", BASE64.encode(xor(key, signature))))
}

pub(super) async fn log_in(stream: &mut Stream, login: &Login) -> Result<(), Error> {
    let (mut startup, mut first) = (Startup::new(), String::new());
    let names = [("user", &login.user), ("database", &login.database)];
    (startup.parameters).extend(names.map(|(name, value)| (name.to_string(), value.clone())));
    send(stream, startup).await?;
    loop {
        let request = match receive(stream).await? {
            Backend::Authentication(request) => request,
            Backend::ErrorResponse(error) => return Err(server_error(&error)),
            Backend::ReadyForQuery(_) => return Ok(()),
            _ => continue,
        };
        match request {
            Authentication::Ok | Authentication::SASLFinal(_) => {}
            Authentication::CleartextPassword => {
                send(stream, Password::new(login.password.clone())).await?;
            }
            Authentication::MD5Password(salt) => {
                let inner = hex::encode(Md5::digest(login.password.clone() + &login.user));
                let outer = hex::encode(Md5::digest([inner.as_bytes(), &salt].concat()));
                send(stream, Password::new(format!("md5{outer}"))).await?;
            }
            Authentication::SASL(_) => {
                let mut nonce = [0; 18];
                stream.net.fill_randomly(&mut nonce);
                first = format!("n=,r={}", BASE64.encode(nonce));
                let data = Some(Bytes::from(format!("n,,{first}")));
                send(
                    stream,
                    SASLInitialResponse::new("SCRAM-SHA-256".into(), data),
                )
                .await?;
            }
            Authentication::SASLContinue(challenge) => {
                let challenge = String::from_utf8_lossy(&challenge);
                let proof = scram_proof(&login.password, &first, &challenge);
                let proof = proof.ok_or("the server's challenge is invalid".to_string())?;
                send(stream, SASLResponse::new(proof.into())).await?;
            }
            _ => return Err("the server requires Kerberos".to_string().into()),
        }
    }
}

/// Returns the columns of `row`, unless they disagree with its length.
fn cells(mut row: DataRow) -> Option<Vec<Option<String>>> {
    let mut cells = Vec::new();
    for _ in 0..row.field_count {
        // A null has the length -1.
        let Ok(length) = usize::try_from(row.data.try_get_i32().ok()?) else {
            cells.push(None);
            continue;
        };
        let text = String::from_utf8_lossy(row.data.get(..length)?).into_owned();
        cells.push(Some(text));
        row.data.advance(length);
    }
    row.data.is_empty().then_some(cells)
}

/// Returns the number of rows that `sql` has returned or matched. `tags` are those of the messages
/// that completed it, of which there must be one.
fn count(sql: &str, tags: &[String], returned: usize) -> Result<u64, String> {
    let stated = |tag: &str| tag.rsplit(' ').next()?.parse().ok();
    let verb = sql.split(' ').next().unwrap_or_default();
    let count = match (verb, tags) {
        // The commit of a transaction that has failed is not an error.
        ("commit", [tag]) if tag == "ROLLBACK" => None,
        ("insert" | "update" | "delete", [tag]) => stated(tag),
        (_, [tag]) => stated(tag).or(Some(returned as u64)),
        _ => None,
    };
    count.ok_or_else(|| format!("the server completed `{verb}` with the tags {tags:?}"))
}

pub(super) async fn query(stream: &mut Stream, sql: &str) -> Result<Rows, Error> {
    send(stream, Query::new(sql.to_string())).await?;
    let (mut rows, mut tags, mut error) = (Vec::new(), Vec::new(), None);
    loop {
        match receive(stream).await {
            Ok(Backend::DataRow(row)) => {
                rows.push(cells(row).ok_or("a row has the wrong length".to_string())?);
            }
            Ok(Backend::CommandComplete(done)) => tags.push(done.tag),
            Ok(Backend::ErrorResponse(response)) => error = Some(server_error(&response)),
            Ok(Backend::ReadyForQuery(_)) => break,
            Ok(_) => {}
            // After a fatal error, the server closes the connection.
            Err(reason) => return Err(error.map_or(reason, |it| it.to_string()).into()),
        }
    }
    if let Some(error) = error {
        return Err(error);
    }
    let count = count(sql, &tags, rows.len())?;
    Ok(Rows { rows, count })
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_statement_needs_one_completion_that_fits_it() {
        let cases: [(&str, &[&str], Option<u64>); 7] = [
            ("insert into t", &["INSERT 0 1"], Some(1)),
            ("show x", &["SHOW"], Some(2)),
            ("commit", &["COMMIT"], Some(2)),
            ("commit", &["ROLLBACK"], None),
            ("update t", &["UPDATE"], None),
            ("select v", &[], None),
            ("select v", &["SELECT 1", "SELECT 1"], None),
        ];
        for (sql, tags, expected) in cases {
            let tags = Vec::from_iter(tags.iter().map(|it| it.to_string()));
            assert_eq!(super::count(sql, &tags, 2).ok(), expected, "{sql} {tags:?}");
        }
    }

    #[test]
    fn the_proof_is_that_of_rfc_7677() {
        let nonce = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        let challenge = format!("{nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
        assert_eq!(
            super::scram_proof("pencil", "n=user,r=rOprNGfwEbeRWgbNEkqO", &challenge).unwrap(),
            format!("c=biws,{nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=")
        );
    }
}
