//! The client's side of MySQL's protocol: the login, and queries with results in text.

use super::reply::{Error, Login, Rows, Rules};
use crate::clients::protocol::{
    http::{Network, connection::RESPONSE_MAX},
    stores::stream::Stream,
};
use bytes::BytesMut;
use mysql_common::{
    auth::plugins::{
        caching_sha2_password::scramble_sha256, mysql_native_password::scramble_native,
    },
    constants::{CapabilityFlags as Flags, Command},
    crypto::rsa::{Pkcs1OaepPadding, PublicKey, Rng},
    io::ParseBuf,
    packets::{AuthPlugin, AuthSwitchRequest, ErrPacket, HandshakePacket, HandshakeResponse},
    proto::{MySerialize as _, codec::PacketCodec},
};

/// The codes are those of the server error references of MySQL and MariaDB.
pub(super) const RULES: Rules = Rules {
    read_only: "select @@read_only",
    // `read_only` does not bind an administrator.
    demotes_silently: true,
    missing: &["1049", "1146"],
    // A changed row, a node that is not ready, a duplicate key, an invalid or forbidden statement, a
    // lock's timeout, and a read-only server. 1180, an error during the commit, leaves its outcome open.
    failures: &[
        "1020", "1047", "1062", "1064", "1142", "1205", "1290", "1792", "1836",
    ],
    // A deadlock or a failed certification. Galera also reports it if it loses track of a commit.
    conflicts: &["1213"],
};

/// With the last flag, an update counts the rows that it matches instead of those that it changes.
const FLAGS: Flags = Flags::CLIENT_PROTOCOL_41
    .union(Flags::CLIENT_SECURE_CONNECTION)
    .union(Flags::CLIENT_PLUGIN_AUTH)
    .union(Flags::CLIENT_TRANSACTIONS)
    .union(Flags::CLIENT_LONG_PASSWORD)
    .union(Flags::CLIENT_FOUND_ROWS);

/// The first bytes of packets.
const OK: u8 = 0;
const MORE_DATA: u8 = 1;
const NULL: u8 = 0xfb;
const END: u8 = 0xfe;
const ERROR: u8 = 0xff;

/// The steps of `caching_sha2_password`.
const REQUEST_KEY: u8 = 2;
const IS_CACHED: u8 = 3;
const NEEDS_PASSWORD: u8 = 4;

fn malformed(problem: impl ToString) -> Error {
    let problem = problem.to_string();
    Error::Lost(format!(
        "the response is not in MySQL's protocol: {problem}"
    ))
}

/// The packets of a login or of one query, which are numbered from 0.
struct Exchange<'s>(&'s mut Stream, PacketCodec);

impl Exchange<'_> {
    fn new(stream: &mut Stream) -> Exchange<'_> {
        let mut codec = PacketCodec::default();
        codec.max_allowed_packet = RESPONSE_MAX;
        Exchange(stream, codec)
    }

    async fn send(&mut self, mut packet: &[u8]) -> Result<(), Error> {
        let mut bytes = BytesMut::new();
        (self.1.encode(&mut packet, &mut bytes)).map_err(|it| it.to_string())?;
        Ok(self.0.send(&bytes).await?)
    }

    async fn receive(&mut self) -> Result<Vec<u8>, Error> {
        let (Exchange(stream, codec), mut packet) = (self, Vec::new());
        let decode = |bytes: &mut BytesMut| match codec.decode(bytes, &mut packet) {
            Ok(is_complete) => Ok(is_complete.then_some(())),
            Err(error) => Err(malformed(error).to_string()),
        };
        stream.receive(decode).await?;
        if packet.first() != Some(&ERROR) {
            return Ok(packet);
        }
        Err(match ParseBuf(&packet).parse(FLAGS).map_err(malformed)? {
            ErrPacket::Error(it) => {
                Error::Server(it.error_code().to_string(), it.message_str().into_owned())
            }
            ErrPacket::Progress(_) => malformed("it reports progress"),
        })
    }
}

fn scramble(plugin: &AuthPlugin<'_>, nonce: &[u8], password: &str) -> Result<Vec<u8>, Error> {
    let nonce = nonce
        .first_chunk()
        .ok_or_else(|| malformed("a short nonce"))?;
    let scrambled = match plugin {
        AuthPlugin::MysqlNativePassword => {
            scramble_native(nonce, password.as_bytes()).map(Vec::from)
        }
        AuthPlugin::CachingSha2Password => {
            scramble_sha256(nonce, password.as_bytes()).map(Vec::from)
        }
        other => {
            let name = String::from_utf8_lossy(other.as_bytes());
            return Err(format!("the plugin `{name}` is not supported").into());
        }
    };
    Ok(scrambled.unwrap_or_default())
}

/// The library's own source of padding is the host's, which a run could not repeat.
struct Padding<'n>(&'n Network);

impl Rng for Padding<'_> {
    type Error = std::convert::Infallible;

    fn fill(&mut self, bytes: &mut [u8]) -> Result<(), Self::Error> {
        self.0.fill_randomly(bytes);
        Ok(())
    }
}

fn encrypt(password: &str, nonce: &[u8], key: &[u8], net: &Network) -> Result<Vec<u8>, Error> {
    let bytes = password
        .bytes()
        .chain([0])
        .zip(nonce.iter().take(20).cycle());
    let masked = Vec::from_iter(bytes.map(|(byte, mask)| byte ^ mask));
    let key = PublicKey::from_pem(key).map_err(malformed)?;
    (key.encrypt_block(masked, Pkcs1OaepPadding::new(Padding(net)))).map_err(malformed)
}

pub(super) async fn log_in(stream: &mut Stream, login: &Login) -> Result<(), Error> {
    let mut exchange = Exchange::new(stream);
    let greeting = exchange.receive().await?;
    let greeting: HandshakePacket<'_> = ParseBuf(&greeting).parse(()).map_err(malformed)?;
    let (mut nonce, mut packet) = (greeting.nonce(), Vec::new());
    let plugin = match greeting.auth_plugin() {
        Some(AuthPlugin::CachingSha2Password) => AuthPlugin::CachingSha2Password,
        _ => AuthPlugin::MysqlNativePassword,
    };
    HandshakeResponse::new(
        Some(scramble(&plugin, &nonce, &login.password)?),
        // This version selects UTF-8.
        (5, 5, 3),
        Some(login.user.as_bytes()),
        None::<&[u8]>,
        Some(plugin),
        FLAGS,
        None,
        RESPONSE_MAX as u32,
    )
    .serialize(&mut packet);
    exchange.send(&packet).await?;
    loop {
        let packet = exchange.receive().await?;
        let response = match &packet[..] {
            [OK, ..] => return query(stream, "set autocommit = 1").await.map(drop),
            [END, ..] => {
                let switch: AuthSwitchRequest<'_> =
                    ParseBuf(&packet).parse(()).map_err(malformed)?;
                nonce = switch.plugin_data().to_vec();
                scramble(&switch.auth_plugin(), &nonce, &login.password)?
            }
            [MORE_DATA, IS_CACHED] => continue,
            [MORE_DATA, NEEDS_PASSWORD] => vec![REQUEST_KEY],
            [MORE_DATA, key @ ..] => encrypt(&login.password, &nonce, key, &exchange.0.net)?,
            _ => return Err(malformed("an unknown step of the login")),
        };
        exchange.send(&response).await?;
    }
}

pub(super) async fn query(stream: &mut Stream, sql: &str) -> Result<Rows, Error> {
    let (mut exchange, mut rows) = (Exchange::new(stream), Rows::default());
    (exchange.send(&[&[Command::COM_QUERY as u8], sql.as_bytes()].concat())).await?;
    if let [OK, rest @ ..] = &exchange.receive().await?[..] {
        let count = ParseBuf(rest).checked_eat_lenenc_int();
        rows.count = count.ok_or_else(|| malformed("a missing count"))?;
        return Ok(rows);
    }
    // A short packet ends the definitions of the columns, and another one the rows.
    let is_end = |packet: &[u8]| packet.first() == Some(&END) && packet.len() < 9;
    while !is_end(&exchange.receive().await?) {}
    loop {
        let packet = exchange.receive().await?;
        if is_end(&packet) {
            return Ok(rows);
        }
        rows.count += 1;
        let (mut row, mut cells) = (ParseBuf(&packet), Vec::new());
        while let Some(first) = row.0.first() {
            if *first == NULL {
                row.skip(1);
                cells.push(None);
                continue;
            }
            let cell = row.checked_eat_lenenc_str();
            let cell = cell.ok_or_else(|| malformed("an incomplete row"))?;
            cells.push(Some(String::from_utf8_lossy(cell).into_owned()));
        }
        rows.rows.push(cells);
    }
}
