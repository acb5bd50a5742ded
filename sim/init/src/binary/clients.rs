//! The section of a system file that describes its built-in client.

const HTTP: &str = include_str!("../../template/binary/http.yaml");
const STORE: &str = include_str!("../../template/binary/store.yaml");

/// The protocols of stores, each with its usual port and an example of its options.
const STORES: [(&str, u16, &str); 4] = [
    ("redis", 6379, "password: PASSWORD"),
    (
        "postgresql",
        5432,
        "user: postgres, password: PASSWORD, database: postgres, isolation: serializable",
    ),
    (
        "mysql",
        3306,
        "user: root, password: PASSWORD, database: squall, isolation: serializable",
    ),
    (
        "s3",
        9000,
        "access_key: ID, secret_key: SECRET, region: us-east-1, bucket: squall",
    ),
];

/// Returns the usual port of a store's protocol.
pub fn usual_port(protocol: &str) -> Option<u16> {
    STORES.iter().find(|it| it.0 == protocol).map(|it| it.1)
}

/// Returns the section for a store's `protocol`, and advice on it. `None` means plain HTTP.
pub(super) fn of_store(protocol: Option<&str>) -> Option<(String, String)> {
    let (name, _, options) = STORES.iter().find(|it| Some(it.0) == protocol)?;
    let section = STORE
        .replace("@PROTOCOL@", name)
        .replace("@OPTIONS@", options);
    let advice = format!(
        "Squall has a client for `protocol: {name}`. If the service needs a login, add it to that \
         line in system.yaml"
    );
    Some((section, advice))
}

pub(super) fn of_http() -> String {
    HTTP.to_string()
}
