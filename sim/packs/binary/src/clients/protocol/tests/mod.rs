//! Tests of the generic protocols: their keys in a system file, and runs of small C programs.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod runs;

use crate::{BinaryPack, Overrides, SystemFile};
use squall_run::{Pack, service};
use squall_scenario::{Scenario, Vocabulary};
use std::{path::Path, sync::Arc};

const REGISTER: &str = "register: { read: 'GET /kv/{key}', write: 'PUT /kv/{key}' }";

fn http(keys: &str) -> String {
    format!("protocol: http\nhttp: {{ {keys} }}\n")
}

fn system_file(dir: &Path, keys: &str) -> Result<SystemFile, String> {
    let source =
        format!("format: 1\nname: test\nbinary: ./server\nports: {{ client: 80 }}\n{keys}");
    SystemFile::parse(&dir.join("s.yaml"), &source).map_err(|error| error.to_string())
}

fn scenario(pack: &BinaryPack, keys: &str) -> Result<Scenario, String> {
    let vocabulary = Vocabulary {
        services: vec![Arc::new(service(pack))],
    };
    let (source, limits) = (
        format!("format: 1\nname: x\n{keys}"),
        pack.profile().binary.unwrap(),
    );
    squall_scenario::testing::parse_for_binaries("x.yaml", &source, &vocabulary, &limits)
        .map_err(|errors| errors.to_string())
}

#[test]
fn errors_in_the_client_sections_have_a_location() {
    let program = |keys: &str| format!("protocol: json-lines\nclient: {{ binary: c, {keys} }}");
    let write = |template: &str| {
        http(&format!(
            "register: {{ read: 'GET /{{key}}', write: {template} }}"
        ))
    };
    let put = |keys: &str| write(&format!("{{ method: PUT, path: '/{{key}}', {keys} }}"));
    let general = |keys: &str| http(&format!("{REGISTER}, {keys}"));
    for (keys, expected) in [
        ("protocol: http".to_string(), "needs the key `http`"),
        ("protocol: json-lines".to_string(), "needs the key `client`"),
        (
            http(REGISTER).replace("protocol: http", "protocol: etcd"),
            "`http` has no effect",
        ),
        (
            http(REGISTER) + "extensions: [hello]",
            "`extensions` has no effect",
        ),
        ("protocol: { http: {} }".to_string(), "takes no options"),
        ("protocol: postgres".to_string(), "`postgresql`"),
        (
            "protocol: { redis: { user: a } }".to_string(),
            "needs a `password`",
        ),
        (
            "protocol: { s3: { access_key: a } }".to_string(),
            "needs a `secret_key`",
        ),
        (
            "protocol: { s3: { buckte: a } }".to_string(),
            "did you mean `bucket`",
        ),
        (
            "protocol: { mysql: { user: '{ip}' } }".to_string(),
            "no placeholder `{ip}`",
        ),
        (
            "params: { i: [serializable, dirty] }\nprotocol: { mysql: { isolation: '{param.i}' } }"
                .to_string(),
            "`dirty` is not a level of SQL",
        ),
        (program(""), "at least one workload"),
        (
            program("workloads: [set: [add]]"),
            "needs the operation `read`",
        ),
        (
            program("workloads: [set: [add, raed]]"),
            "did you mean `read`",
        ),
        (
            http(REGISTER) + "workload_options: { set: {} }",
            "does not implement `set`",
        ),
        (
            http(REGISTER) + "workload_options: { register: { settle: 1s } }",
            "`settle` has no effect",
        ),
        (program("workloads: [regster]"), "did you mean `register`"),
        (
            program("workloads: [set], args: ['{ip}']"),
            "no placeholder `{ip}`",
        ),
        (http(""), "at least one workload"),
        (http("set: { add: 'POST /s' }"), "needs the key `read`"),
        (write("/kv"), "needs a method and a path"),
        (write("'PUT http://a/{key}'"), "must start with `/`"),
        (write("'PUT /{kye}'"), "did you mean `key`"),
        (write("'PUT /{key:hex}'"), "no modifier `hex`"),
        (
            write("'PUT /{key}/{owner}'"),
            "`{owner}` has no value in `write`",
        ),
        (write("'PUT /kv'"), "does not use `{key}`, but `read` does"),
        (put("body: constant"), "must use `{value}`"),
        (put("json: { v: {value} }"), "put it in quotes"),
        (put("json: '{value}', body: b"), "only one of"),
        (
            put("value: { pointer: /a }"),
            "`value` has no effect in `write`",
        ),
        (put("value: { pointer: a.b }"), "for example `/a/b`"),
        (put("not_found: [410]"), "`not_found` has no effect"),
        (
            put("headers: { Content-Length: 3 }"),
            "frames the body itself",
        ),
        (put("headers: { A: \"b\\nc\" }"), "a single line"),
        (general("fail: [99]"), "a status from 200 to 599"),
        (general("fail: [{}]"), "needs `status` or `body`"),
        (
            general("headers: { A: '{value}' }"),
            "has no value in the headers",
        ),
        (
            general("setup: ['PUT /{value}']"),
            "has no value in `setup`",
        ),
    ] {
        let error = system_file("".as_ref(), &keys).err().unwrap_or_default();
        assert!(
            error.contains(expected) && error.contains("s.yaml:"),
            "{keys}: {error}"
        );
    }
}

#[test]
fn scenarios_can_use_only_what_the_client_supports() {
    let program = "protocol: json-lines\nclient: { binary: c, workloads: [set] }";
    let keyless = &http("counter: { increment: POST /n, read: GET /n }")[..];
    let lists = &http("list-append: { append: 'POST /{key}', read: 'GET /{key}' }")[..];
    let registers = &http(REGISTER)[..];
    let set = |add: &str| {
        http(&format!(
            "set: {{ read: GET /, add: {{ method: PUT, path: /, {add} }} }}"
        ))
    };
    let numbers = &set("json: ['{value:number}']")[..];
    let unquoted = &set("body: '[{value}]'")[..];
    let quoted = &set(r#"body: '["{value}"]'"#)[..];
    let padded = "set: { value_size: 9 }";
    let script = "script: { ops: [{ at: 0s, op: { workload: set, op: read, key: s } }] }";
    for (system, workload, expected) in [
        (program, "set: { keys: 2 }", ""),
        (program, script, ""),
        (program, "queue: {}", "not listed in `client.workloads`"),
        (registers, "register: {}", ""),
        (registers, script, "`http` has no requests for it"),
        (
            registers,
            "register: { mix: { cas: 1 } }",
            "its `mix` has `cas`",
        ),
        ("protocol: redis", "list-append: { max_steps: 9 }", ""),
        (
            "protocol: s3",
            "register: { consistency: linearizable, mix: { cas: 1 } }",
            "",
        ),
        (
            "protocol: s3",
            "list-append: { max_steps: 2 }",
            "S3 has no transactions",
        ),
        (
            "protocol: { s3: { conditional_writes: false } }",
            "lock: {}",
            "needs `conditional_writes`",
        ),
        (numbers, "set: {}", ""),
        (numbers, padded, "no `value_size`"),
        (unquoted, padded, "no `value_size`"),
        (quoted, padded, ""),
        (keyless, "counter: {}", ""),
        (keyless, "counter: { rotate_after: 9 }", "no `rotate_after`"),
        (keyless, "counter: { keys: 2 }", "must have `keys: 1`"),
        (
            lists,
            "list-append: { max_steps: 2 }",
            "`max_steps` must be 1",
        ),
        (
            program,
            "set: {} }]\nfaults: [{ at: 1s, grow: {}",
            "`grow` has no effect",
        ),
    ] {
        let pack = BinaryPack::new(
            system_file("".as_ref(), system).unwrap(),
            &Overrides::default(),
        );
        let parsed = scenario(
            &pack,
            &format!("duration: 5s\nworkloads: [{{ {workload} }}]"),
        );
        let error = parsed.err().unwrap_or_default();
        let is_expected = error.contains(expected) && error.is_empty() == expected.is_empty();
        assert!(is_expected, "{workload}: {error}");
    }
}

#[test]
fn all_selects_what_the_client_implements() {
    let program = |list: &str, options: &str| {
        format!(
            "protocol: json-lines\nclient: {{ binary: c, workloads: [{list}] }}\n\
             workload_options: {{ {options} }}"
        )
    };
    let cas = "register: [read, write, cas]";
    let eventual = "register: { consistency: eventual, settle: 30s }";
    for (system, expected) in [
        (program("queue, register", ""), "register: {}, queue: {}"),
        (
            program(cas, ""),
            "register: { mix: { read: 6, write: 3, cas: 4 } }",
        ),
        (program(cas, eventual), eventual),
        (
            program(cas, "register: { mix: { read: 1, write: 1 } }"),
            "register: {}",
        ),
        (
            program("list-append: [txn]", ""),
            "list-append: { max_steps: 4 }",
        ),
        (
            http("register: { read: GET /r, write: PUT /r, delete: DELETE /r }"),
            "register: { keys: 1, mix: { read: 6, write: 3, delete: 1 } }",
        ),
    ] {
        let file = system_file("".as_ref(), &system).unwrap();
        let pack = BinaryPack::new(file, &Overrides::default());
        let workloads = |list: &str| {
            scenario(&pack, &format!("duration: 5s\nworkloads: {list}"))
                .unwrap()
                .workloads
                .clone()
        };
        assert_eq!(workloads("all"), workloads(&format!("[{expected}]")));
    }
}

#[test]
fn a_client_with_transactions_gets_several_steps_unless_the_scenario_limits_them() {
    for (client, options, has_steps) in [
        ("list-append: [txn]", "{}", true),
        ("list-append: [txn]", "{ keys: 2 }", true),
        ("list-append: [txn]", "{ max_steps: 1 }", false),
        ("list-append", "{}", false),
    ] {
        let system =
            format!("protocol: json-lines\nclient: {{ binary: c, workloads: [{client}] }}");
        let file = system_file("".as_ref(), &system).unwrap();
        let pack = BinaryPack::new(file, &Overrides::default());
        let keys = format!("duration: 5s\nworkloads: [list-append: {options}]");
        let steps = |keys: &str| {
            let plan = squall_scenario::plan(&scenario(&pack, keys).unwrap(), 0);
            plan.to_yaml_text().contains("max_steps: 4")
        };
        assert_eq!(steps(&keys), has_steps, "{client}, {options}");
        assert!(
            !steps(&format!("{keys}\nworld_seed: 1")),
            "a plan must keep its meaning"
        );
    }
}

#[test]
fn a_store_is_checked_for_what_its_protocol_promises() {
    let sql = |name: &str, level: &str| format!("{{ {name}: {{ isolation: {level} }} }}");
    for (protocol, workload, expected) in [
        (
            "postgresql".to_string(),
            "list-append",
            "isolation: serializable",
        ),
        (
            sql("postgresql", "repeatable read"),
            "list-append",
            "isolation: snapshot-isolation",
        ),
        (
            sql("mysql", "REPEATABLE-READ"),
            "list-append",
            "isolation: read-committed",
        ),
        (
            "s3".to_string(),
            "register",
            "consistency: read-after-write",
        ),
        ("s3".to_string(), "set", "consistency: read-after-write"),
    ] {
        let file = system_file("".as_ref(), &format!("protocol: {protocol}")).unwrap();
        let pack = BinaryPack::new(file, &Overrides::default());
        for workloads in ["all".to_string(), format!("[{workload}: {{}}]")] {
            let parsed = scenario(&pack, &format!("duration: 5s\nworkloads: {workloads}")).unwrap();
            let plan = squall_scenario::plan(&parsed, 0).to_yaml_text();
            assert!(plan.contains(expected), "{protocol}: {plan}");
        }
    }
}

#[test]
fn the_password_of_a_store_is_a_secret() {
    let keys = "protocol: { s3: { access_key: my-name, secret_key: open-sesame } }";
    let file = system_file("".as_ref(), keys).unwrap();
    assert_eq!(
        Vec::from_iter(file.secrets().into_iter().map(|it| &*it.1)),
        ["open-sesame"]
    );
}

#[test]
fn plans_keep_their_cpus_and_share_a_setup_only_with_the_same() {
    let file = system_file("".as_ref(), &(http(REGISTER) + "setup: []")).unwrap();
    let pack = BinaryPack::new(file, &Overrides::default());
    let key = |cpus: u32, seed| {
        let keys = format!("duration: 5s\nworkloads: all\ncluster: {{ cpus: {cpus} }}");
        let plan = squall_scenario::plan(&scenario(&pack, &keys).unwrap(), seed);
        assert!(plan.to_yaml_text().contains(&format!("cpus: {cpus}")));
        squall_run::setup_key(&plan).unwrap()
    };
    assert_eq!(key(2, 0), key(2, 1));
    assert_ne!(key(2, 0), key(4, 0));
}
