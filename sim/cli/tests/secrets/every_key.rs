//! Puts a secret into every key that accepts text. The keys come from the schemas, so a new one fails
//! these tests until a file here has a secret in it, or it is listed as unable to hold one.

use super::{Project, assert_clean};
use crate::support::{expect_exit, root, squall};
use serde_json::Value as Json;
use squall_binary::SystemFile;
use std::collections::BTreeSet;

/// The mark that [`marked`] replaces with a secret of its own each time.
const MARK: &str = "SECRET";

/// The keys of a system file that hold no secret.
const SYSTEM_EXEMPT: [&str; 3] = [
    // These are paths. The contents of single files are searched.
    "binary client.binary client.mounts.* commands.*.mounts.* commands.*.workdir compose.env_files \
     compose.files files.*.from mounts.* template_options.mounts.* templates test.exclude test.project \
     test.python test.workdir upgrade.binary volumes.*.from",
    // These are the names of other things.
    "allow_untested client.image commands.*.image compose.profiles compose.skip groups guarantees.graceful_restarts image \
     install.packages invariants.*.agree invariants.*.from invariants.*.never_decreases invariants.*.on \
     invariants.*.per invariants.*.port invariants.*.unique membership.role protocol.*.access_key \
     protocol.*.bucket protocol.*.database protocol.*.primary \
     protocol.*.region protocol.*.user service test.cases.name \
     test.inherit upgrade.image user volumes.*.shared http.REQUEST.RESULT.header http.REQUEST.RESULT.pointer",
    // These have a fixed form.
    "compose.checksum date http.REQUEST.method peers.separator protocol.*.isolation stop.signal",
];

/// The ends of the keys of a scenario that hold no secret. Most occur below many faults and steps.
const SCENARIO_EXEMPT: [&str; 4] = [
    // These are the names of other things.
    "allow_untested callee caller dropped endpoint functions hold.at hold.rivals keep name node_roles \
     operation replicas role test to varying",
    // These select messages and processes, and have `*` or `.*` where a secret would be.
    "except matches message process processes request response",
    // These are the data of a workload.
    "delete equals expect from get holds key prefix range value",
    // Squall writes these, from output that has no secrets.
    "regression.assertion regression.cause regression.evidence regression.place regression.violation",
];

/// A store that prints all that it is given, returns one request as an error, and loses its data.
const SERVER: &str = r#"import os, socket, sys
print(sys.argv, os.environ, flush=True)
for path in ["inline.conf", "copied.conf", "/etc/mounted.conf", sys.argv[1]]:
    print(os.path.exists(path) and open(path).read(), flush=True)
server, stored = socket.create_server(("", 80)), b""
print("listening", flush=True)
while True:
    link, _ = server.accept()
    request = link.recv(65536)
    print(request, file=sys.stderr, flush=True)
    status, body = 200, b"1"
    if request.startswith(b"GET /kv") and not os.path.exists("failed"):
        os.mkdir("failed")
        status, body = 503, request
    elif request.startswith(b"PUT /kv"):
        stored = request.split(b"/")[2]
    elif request.startswith(b"GET /kv"):
        status, body = 200 if stored else 404, stored
    elif request.startswith(b"POST /pay") and b"xyzzy" in request:
        sys.exit(f"cannot handle {request}")
    link.sendall(b"HTTP/1.1 %d A\r\nconnection: close\r\ncontent-length: %d\r\n\r\n%s" % (status, len(body), body))
    link.close()
"#;

const FILES: [(&str, &str); 3] = [
    ("copied.conf", "password = \"SECRET\"\n"),
    ("mounted.conf", "masterauth SECRET\n"),
    ("named.conf", "{\"apiKey\": \"SECRET\"}\n"),
];

const HTTP_SYSTEM: &str = r#"format: 1
name: store
about: Logs in with password=SECRET.
x-password: SECRET
binary: /usr/bin/python3
args: [-S, '{system_dir}/server.py', '{system_dir}/named.conf', --password, SECRET, '--dsn=db://app:SECRET@db', '{peers}',
  '--token={param.one}', '--token={param.two}']
params: { one: SECRET, two: { vary: [SECRET, SECRET] } }
env: { DB_PASSWORD_RO: SECRET, TOKEN_TTL: '3600000', PASSWORD_FILE: /path/to }
files: { inline.conf: "requirepass SECRET\n", copied.conf: { from: copied.conf } }
mounts: { /etc/mounted.conf: mounted.conf }
nodes: { main: { env: { PASSWORD_ADMIN: SECRET } } }
peers: { each: 'peer://app:SECRET@{ip}' }
ports: { client: 80 }
ready: listening|password=SECRET
fatal: [password=SECRET]
events: { login: password=SECRET }
leadership: { leader: password=SECRET, candidate: password=SECRET, follower: password=SECRET }
expected_failures: [{ kind: exit, matches: password=SECRET }]
prepare: { run: [echo, --password, SECRET] }
setup: [{ run: [sh, -c, 'echo --password SECRET'] }]
actions: { flush: { run: [echo, redis-cli, -a, SECRET] } }
checks: { ok: { run: [echo, --api-key=SECRET] } }
upgrade: { binary: /usr/bin/python3, args: [--password, SECRET], env: { TOKEN: SECRET } }
install: { run: ['curl -u ann:SECRET example.org'] }
invariants:
  got: { get: '/?token=SECRET', matches: '(?<n>\d+)|password=SECRET', never_decreases: n, required: false }
  sent: { send: "AUTH SECRET\r\n", matches: '(?<n>1)', never_decreases: n, required: false }
protocol: http
http:
  headers: { Authorization: Bearer SECRET }
  fail: [{ status: 503 }, { status: 500, body: password=SECRET }]
  setup:
    - { method: POST, path: /login, json: { user: { password: SECRET } } }
    - { method: POST, path: /login, form: { password: SECRET } }
  register:
    read: { method: GET, path: '/kv?api_key=SECRET', headers: { X-Api-Key: SECRET }, value: { regex: '^(.+)$|password=SECRET' } }
    write: { method: PUT, path: '/kv/{value}/', body: password=SECRET, fail: [{ status: 500, body: password=SECRET }] }
"#;

const KILL: &str = "format: 1\nname: kill\ncluster: { nodes: 1 }\nduration: 2s\n\
    workloads: [register: { clients: 1, keys: 1, think: 100ms }]\n\
    faults: [{ at: 1950ms, kill: { target: n1, restart_after: 100ms } }]\n";

const COMMANDS_SYSTEM: &str = r#"format: 1
name: shop
binary: /usr/bin/python3
args: [-S, '{system_dir}/server.py', '--token={param.token}']
params: { token: xyzzyxyzzy-given }
ports: { client: 80 }
health: { run: [echo, --password, SECRET] }
prepare: { until: [echo, --password, SECRET] }
setup: [{ until: [echo, --password, SECRET] }]
actions: { flush: { until: [echo, --password, SECRET] } }
checks: { ok: { until: [echo, --password, SECRET] } }
membership: { add: { run: [echo, --password, SECRET] }, remove: { until: [echo, --password, SECRET] } }
commands:
  first: { phase: before, until: [echo, --password, SECRET] }
  test: { run: [echo, --password, SECRET], env: { TOKEN: SECRET }, outages: [password=SECRET] }
"#;

/// A scenario whose request ends the server, if that gets the real values.
const PAIR: &str = r#"format: 1
name: pay
about: Pays with xyzzyxyzzy-given.
params: { token: xyzzyxyzzy-given }
cluster: { nodes: 1 }
workloads: [commands: { clients: 1 }]
duration: 10s
allow_early_faults: true
checkers: [no-panic]
resend:
  to: 'n1:80'
  headers: ['authorization: Bearer SECRET']
  before: [{ send: 'POST /login?token=xyzzyxyzzy-given', body: '{"password": "SECRET"}' }]
  request: { send: 'POST /pay?api_key=SECRET', headers: ['x-api-key: SECRET'] }
  with: { send: 'GET /kv' }
"#;

/// The keys that cannot be in one file with those above.
const OTHER_SYSTEMS: [&str; 6] = [
    "protocol: json-lines\nclient: { binary: sh, args: [--password, SECRET], env: { TOKEN: SECRET }, workloads: [register] }\n\
     membership: { add: { until: [echo, --password, SECRET] }, remove: { run: [echo, --password, SECRET] } }\n\
     roles: { leader: password=SECRET, candidate: password=SECRET, follower: password=SECRET }",
    "test: { cases: [{ name: one, args: [--password, SECRET] }] }",
    "templates: templates\ntemplate_options: { env: { TOKEN: SECRET }, outages: [password=SECRET], strict: false }",
    "protocol: { redis: { password: SECRET } }",
    "protocol: { s3: { access_key: name, secret_key: SECRET } }",
    "compose: { files: [compose.yaml] }",
];

const COMPOSE: &str = r#"x-token: SECRET
services:
  app:
    image: app
    build: { context: ., args: { NPM_TOKEN: SECRET } }
    entrypoint: [serve, --password, SECRET]
    command: --dsn db://app:SECRET@db
    environment: [DB_PASSWORD_RO=SECRET]
    healthcheck: { test: [CMD, redis-cli, -a, SECRET] }
    labels: { proxy.password: SECRET }
    configs: [inline]
    ports: ['80:80']
  unused: { image: app, profiles: [tools], environment: { PASSWORD_ADMIN: SECRET } }
configs: { inline: { content: "requirepass SECRET\n" } }
"#;

/// Returns a project with these files, in which each mark is another secret.
fn marked(files: &[(&str, &str)]) -> Project {
    let (mut project, mut numbers) = (Project::new(&[]), 100..);
    for (name, text) in files.iter().chain(&FILES) {
        let parts = text.split(MARK).map(String::from);
        let join = |all, part| format!("{all}xyzzyxyzzy-{}{part}", numbers.next().unwrap());
        project.write(name, &parts.reduce(join).unwrap());
    }
    project.write("server.py", SERVER);
    project.write("squall.toml", "format = 1\nsystem = \"system.yaml\"\n");
    project
}

fn systems() -> Vec<String> {
    let others = OTHER_SYSTEMS.map(|keys| {
        let binary = if keys.starts_with("compose") {
            ""
        } else {
            "binary: sh\n"
        };
        format!("format: 1\nname: s\n{binary}{keys}\n")
    });
    [
        &[HTTP_SYSTEM.to_string(), COMMANDS_SYSTEM.to_string()][..],
        &others,
    ]
    .concat()
}

/// Walks a schema, and collects the paths of the keys that accept any text.
struct Walk<'s> {
    root: &'s Json,
    /// The references that lead to the current key.
    references: Vec<&'s str>,
    keys: BTreeSet<String>,
}

impl<'s> Walk<'s> {
    fn visit(&mut self, schema: &'s Json, path: &str) {
        if let Some(reference) = schema["$ref"].as_str() {
            if !self.references.contains(&reference) {
                self.references.push(reference);
                self.visit(self.root.pointer(&reference[1..]).unwrap(), path);
                self.references.pop();
            }
            return;
        }
        let has = |keys: &[&str]| keys.iter().any(|key| schema.get(key).is_some());
        let is_anything = schema.as_object().unwrap().keys().eq(["description"]);
        let is_text = schema["type"].to_string().contains("string");
        if is_anything || (is_text && !has(&["const", "enum", "pattern"])) {
            self.keys.insert(path.to_string());
        }
        let choices = ["allOf", "anyOf", "oneOf"].map(|key| schema[key].as_array());
        let inner = choices
            .into_iter()
            .flatten()
            .flatten()
            .chain([&schema["items"]]);
        for inner in inner.filter(|inner| inner.is_object()) {
            self.visit(inner, path);
        }
        for (key, inner) in schema["properties"].as_object().into_iter().flatten() {
            self.visit(inner, format!("{path}.{key}").trim_start_matches('.'));
        }
        let patterns = schema["patternProperties"]
            .as_object()
            .into_iter()
            .flatten();
        let others = patterns
            .map(|(_, inner)| inner)
            .chain([&schema["additionalProperties"]]);
        for inner in others.filter(|inner| inner.is_object() && !path.is_empty()) {
            self.visit(inner, &format!("{path}.*"));
        }
    }
}

fn text_keys(command: &[&str]) -> BTreeSet<String> {
    let root = serde_json::from_str(&expect_exit(&squall(&root(), command), 0)).unwrap();
    let mut walk = Walk {
        root: &root,
        references: vec![],
        keys: BTreeSet::new(),
    };
    walk.visit(&root, "");
    walk.keys
}

/// Returns whether `value` has a secret at `path`.
fn has_secret(value: &Json, path: &[&str]) -> bool {
    match (value, path) {
        (Json::Array(items), _) => items.iter().any(|item| has_secret(item, path)),
        (_, []) => [MARK, "xyzzy"]
            .iter()
            .any(|mark| value.to_string().contains(mark)),
        (Json::Object(fields), ["*", rest @ ..]) => fields.values().any(|it| has_secret(it, rest)),
        (_, [key, rest @ ..]) => has_secret(&value[key], rest),
    }
}

/// Returns one name for all keys that have the same type, such as the paths of all requests.
fn kind_of(key: &str) -> String {
    let parts = Vec::from_iter(key.strip_prefix("nodes.*.").unwrap_or(key).split('.'));
    let is_response =
        |part: &str| ["conflict", "fail", "not_found", "ok", "unknown"].contains(&part);
    let of_request = |rest: &[&str]| match rest {
        [list, rest @ ..] if is_response(list) => {
            format!("http.REQUEST.RESPONSE.{}", rest.join("."))
        }
        ["token" | "value", rest @ ..] => format!("http.REQUEST.RESULT.{}", rest.join(".")),
        _ => format!("http.REQUEST.{}", rest.join(".")),
    };
    match &parts[..] {
        ["http", list, rest @ ..] if is_response(list) => {
            format!("http.RESPONSE.{}", rest.join("."))
        }
        ["http", "headers", ..] => parts.join("."),
        ["http", "setup", rest @ ..] | ["http", _, _, rest @ ..] => of_request(rest),
        ["protocol", _, option] => format!("protocol.*.{option}"),
        ["resend", "after" | "before" | "request" | "with", key] => format!("resend.STEP.{key}"),
        _ => parts.join("."),
    }
}

/// Returns the kinds of `keys` for which none of `files` has a secret.
fn without_secret(keys: &BTreeSet<String>, files: &[String]) -> BTreeSet<String> {
    let files = Vec::from_iter(
        files
            .iter()
            .map(|text| serde_yaml::from_str::<Json>(text).unwrap()),
    );
    let is_covered = |key: &&String| {
        let path = Vec::from_iter(key.split('.'));
        files.iter().any(|file| has_secret(file, &path))
    };
    let covered = BTreeSet::from_iter(keys.iter().filter(is_covered).map(|key| kind_of(key)));
    &BTreeSet::from_iter(keys.iter().map(|key| kind_of(key))) - &covered
}

#[test]
fn each_key_with_text_has_a_secret_here_or_is_exempt() {
    let open = without_secret(&text_keys(&["schema", "--system-file"]), &systems());
    let exempt = SYSTEM_EXEMPT
        .iter()
        .flat_map(|keys| keys.split_whitespace());
    let exempt = BTreeSet::from_iter(exempt.map(String::from));
    let wrong = Vec::from_iter(open.symmetric_difference(&exempt));
    assert!(wrong.is_empty(), "cover or list exactly one way: {wrong:?}");

    let mut open = without_secret(&text_keys(&["schema"]), &[PAIR.to_string()]);
    for end in SCENARIO_EXEMPT
        .iter()
        .flat_map(|ends| ends.split_whitespace())
    {
        let before = open.len();
        open.retain(|key| !format!(".{key}").ends_with(&format!(".{end}")));
        assert!(open.len() < before, "no key ends with `{end}`");
    }
    assert!(open.is_empty(), "cover or list: {open:?}");
}

#[test]
fn a_system_knows_the_secret_in_each_key() {
    for system in systems() {
        let files = [
            ("system.yaml", &*system),
            ("compose.yaml", COMPOSE),
            ("pay.yaml", PAIR),
            ("templates/a/parallel_driver_a.sh", "#!/bin/sh\n"),
        ];
        let project = marked(&files);
        let executable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
        std::fs::set_permissions(project.at(files[3].0), executable).unwrap();
        let file = SystemFile::load(&project.at("system.yaml"));
        let file = file.unwrap_or_else(|error| panic!("{error}"));
        let names = ["compose.yaml", "copied.conf", "mounted.conf", "named.conf"];
        let used = names.into_iter().filter(|name| system.contains(name));
        for name in used.chain(["system.yaml"]) {
            let bytes = std::fs::read(project.at(name)).unwrap();
            assert_clean(name, &file.secrets().masked(&bytes));
        }
    }
}

/// Runs `scenario`, which must fail, and produces everything that Squall can make of the run.
fn assert_no_output_has_a_secret(project: &Project, scenario: &str, failure: &str) {
    let sweep =
        format!("sweep {scenario}.yaml --count 1 --jobs 1 --junit junit.xml --cause-share 0%");
    project.expect(&sweep, 1, "");
    project.expect(&format!("plan {scenario}.yaml"), 0, "");
    project.expect(&format!("run {scenario}.yaml --json"), 1, failure);
    let run = format!("reports/latest/{scenario}/0");
    for (line, code, part) in [
        ("replay RUN --trace 0s..600s", 0, ""),
        ("replay RUN --packets p.pcapng", 0, ""),
        ("export RUN --out plain.zip", 0, ""),
        ("replay plain.zip", 1, failure),
        (
            "export RUN --portable --out portable.zip",
            0,
            "the same run",
        ),
        ("export RUN --standalone standalone", 0, "is left out"),
        ("keep RUN --name kept --exact", 0, ""),
    ] {
        project.expect(&line.replace("RUN", &run), code, part);
    }
    project.assert_stores_no_secret();
}

#[test]
#[ignore = "needs Python; CI runs it"]
fn no_output_has_a_secret_of_a_system_file() {
    let project = marked(&[("system.yaml", HTTP_SYSTEM), ("kill.yaml", KILL)]);
    assert_no_output_has_a_secret(&project, "kill", "");
    let log = std::fs::read_to_string(project.at("reports/latest/kill/0/nodes/n1.log")).unwrap();
    for part in [
        "--dsn=db://app:${DB_PASSWORD}@db",
        "requirepass ${REQUIREPASS}",
        "masterauth ${MOUNTED_CONF_MASTERAUTH}",
        "Bearer ${AUTHORIZATION}",
        "'TOKEN_TTL': '3600000'",
        "'PASSWORD_FILE': '/path/to'",
    ] {
        assert!(log.contains(part), "{part}: {log:.3000}");
    }
}

#[test]
#[ignore = "needs Python; CI runs it"]
fn no_output_has_a_secret_of_a_command_or_a_scenario() {
    let project = marked(&[("system.yaml", COMMANDS_SYSTEM), ("pay.yaml", PAIR)]);
    assert_no_output_has_a_secret(&project, "pay", "api_key=${PAY_API_KEY}");
}
