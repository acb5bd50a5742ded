//! Nothing that Squall prints, stores or exports has a secret, wherever it is defined.

mod every_key;

use crate::support::{binary, command, files_below, text};
use flate2::read::GzDecoder;
use std::{
    collections::BTreeMap,
    fs,
    io::{Cursor, Read},
    path::{Path, PathBuf},
};
use tempfile::TempDir;

/// The text in every secret, and its three alignments in base64.
const MARKERS: [&str; 4] = ["xyzzyxyzzy", "eHl6enl4eXp6", "eXp6eXh5enp5", "enp5eHl6"];

/// The text of a `.env*` file that has no secrets.
const HARMLESS: &str = "COLOUR=ultramarine\n";

const SYSTEM: &str = r#"format: 1
name: shop
binary: sh
args: ["{system_dir}/node.sh", "{param.admin_password}"]
ready: 'ready for xy\w+-1$'
params:
  admin_password: [xyzzyxyzzy-2, xyzzyxyzzy-3]
  dsn: "Server=db;Pwd=xyzzyxyzzy-4;Uid=app"
  login: xyzzyxyzzy-5
  auth: [none, kerberos]
env:
  DB_PASSWORD: xyzzyxyzzy-1
  DSN: "{param.dsn}"
  QUEUE: "amqp://app:{param.login}@{ip}/{param.auth}"
files: { .env.local: { from: .env.example }, other: text }
nodes:
  app: { env: { JDBC: 'jdbc:db://db/app?password=xyzzyxyzzy''6&ssl=true' } }
commands:
  probe:
    run: [sh, -c, 'echo "$OPTIONS"; exit 0']
    env: { OPTIONS: "-Dapi.token=xyzzyxyzzy-7" }
checks: { ok: { run: [sh, -c, 'echo "$DB_PASSWORD"'] } }
"#;

const NODE: &str = r#"echo x >>boots; sync boots
. /opt/system/.env.test; . /opt/system/service/.env.production
cat /opt/system/.env /opt/system/.envrc; echo
echo "$1 $DSN $QUEUE $JDBC" | tee copy; sync copy .env.local other .
if [ "$(wc -l <boots)" != 1 ]; then
  echo "error: no login with $DB_PASSWORD or $STRIPE_KEY for $HOOK" >&2; exit 1
fi
echo "ready for $DB_PASSWORD"; exec sleep 9999
"#;

const DOTENV_FILES: [(&str, &str); 5] = [
    (
        ".env",
        "\u{feff}export PG_DSN=\"host=db password=xyzzyxyzzy-8\" # local\r\nSESSION = xyzzyxyzzy99\r\n",
    ),
    (".env.test", "STRIPE_KEY='xyzzyxyzzy#10'\n"),
    (".envrc", "export CACHE=redis://:xyzzyxyzzy-11@cache\n"),
    (
        "service/.env.production",
        "HOOK=https://example.org/?access_token=xyzzyxyzzy-12\n",
    ),
    (".env.example", HARMLESS),
];

const KILL: &str = "format: 1\nname: kill\ncluster: { nodes: 1 }\nduration: 2s\nworkloads: [commands: { clients: 1, think: 1s }]\n\
    faults: [{ at: 1s, kill: { target: n1, restart_after: 100ms } }]\n";

struct Project {
    dir: TempDir,
    /// The files that the test has written, which alone may have secrets.
    inputs: Vec<PathBuf>,
}

fn assert_clean(name: &str, bytes: &[u8]) {
    let content = String::from_utf8_lossy(bytes);
    let found = (content.lines()).find(|line| MARKERS.iter().any(|it| line.contains(it)));
    assert_eq!(found, None, "{name}");
}

/// Returns the files at or in `path`, decompressed.
fn unpacked(path: &Path, bytes: Vec<u8>) -> BTreeMap<PathBuf, Vec<u8>> {
    if path.extension().is_none_or(|it| it != "zip") {
        let mut plain = Vec::new();
        let is_gzip = GzDecoder::new(&*bytes).read_to_end(&mut plain).is_ok();
        return BTreeMap::from([(path.to_path_buf(), if is_gzip { plain } else { bytes })]);
    }
    let (mut archive, mut all) = (
        zip::ZipArchive::new(Cursor::new(bytes)).unwrap(),
        BTreeMap::new(),
    );
    for index in 0..archive.len() {
        let (mut entry, mut bytes) = (archive.by_index(index).unwrap(), Vec::new());
        entry.read_to_end(&mut bytes).unwrap();
        all.extend(unpacked(&path.join(&*entry.name().unwrap()), bytes));
    }
    all
}

impl Project {
    fn new(files: &[(&str, &str)]) -> Project {
        let mut project = Project {
            dir: tempfile::tempdir().unwrap(),
            inputs: Vec::new(),
        };
        files.iter().for_each(|it| project.write(it.0, it.1));
        project
    }

    fn at(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn write(&mut self, name: &str, contents: &str) {
        let path = self.at(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, contents).unwrap();
        self.inputs.push(path);
    }

    /// Runs a command, whose words may start with variables. It must print `part`, and no secret.
    fn expect(&self, line: &str, code: i32, part: &str) -> String {
        let mut words = line.split(' ').peekable();
        let mut squall = command(binary());
        while let Some(variable) = words.next_if(|it| it.contains('=')) {
            squall.envs(variable.split_once('='));
        }
        let output = squall.args(words).current_dir(&self.dir).output().unwrap();
        let all = text(&output.stdout) + &text(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{line}: {all}");
        assert!(all.contains(part), "{line}: {all}");
        assert_clean(line, all.as_bytes());
        all
    }

    fn assert_stores_no_secret(&self) {
        let mut paths = files_below(self.dir.path());
        paths.retain(|path| !self.inputs.contains(path));
        assert!(!paths.is_empty());
        for path in paths {
            for (path, bytes) in unpacked(&path, fs::read(&path).unwrap()) {
                let name = path.display().to_string();
                assert_clean(&name, &bytes);
                assert!(!name.contains("/.env"), "{name}");
                let content = String::from_utf8_lossy(&bytes);
                assert!(!content.contains(HARMLESS.trim()), "{name}");
            }
        }
    }
}

fn shop() -> Project {
    let own = [
        ("system.yaml", SYSTEM),
        ("node.sh", NODE),
        ("kill.yaml", KILL),
        ("squall.toml", "format = 1\nsystem = \"system.yaml\"\n"),
    ];
    Project::new(&[&own[..], &DOTENV_FILES].concat())
}

#[test]
#[ignore = "slow; CI runs it"]
fn no_printed_stored_or_exported_byte_has_a_secret() {
    let mut project = shop();
    project.write(
        "kill.yaml",
        &format!("{KILL}params: {{ login: xyzzyxyzzy-5 }}\n"),
    );
    let failure = "no login with ${DB_PASSWORD} or ${STRIPE_KEY}";
    let set = "--set admin_password=xyzzyxyzzy-3 --set auth=kerberos";
    let sweep = format!("sweep kill.yaml --count 2 --jobs 1 --junit junit.xml {set}");
    project.expect(&sweep, 1, "admin_password=hidden-2");
    project.expect(&format!("run kill.yaml --json {set}"), 1, failure);
    let run = "reports/latest/kill/0";
    for (options, code, part) in [
        ("replay RUN --trace 0s..600s", 0, "/kerberos"),
        ("replay RUN --packets p.pcapng", 0, ""),
        ("explain RUN", 0, ""),
        ("export RUN --out plain.zip", 0, ""),
        (
            "export RUN --portable --out portable.zip SET",
            0,
            "DB_PASSWORD is left out",
        ),
        (
            "export RUN --standalone standalone",
            0,
            ".env.local is left out",
        ),
        ("keep RUN --name login --exact", 0, ""),
        ("replay plain.zip", 1, failure),
        ("night init --scheduler cron kill.yaml SET", 0, ""),
        (
            "night init --scheduler kubernetes kill.yaml --git https://example.org/squall",
            2,
            "must not hold",
        ),
    ] {
        project.expect(&options.replace("RUN", run).replace("SET", set), code, part);
    }
    project.assert_stores_no_secret();
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_archive_replays_for_whoever_has_its_secrets() {
    let project = shop();
    let json = project.expect("run kill.yaml --json", 1, "");
    let digest = &json[json.find("\"digest\"").unwrap()..][..40];
    let mut elsewhere = Project::new(&[]);
    let archive = elsewhere.at("run.zip");
    project.expect(
        &format!("export --portable --out {}", archive.display()),
        0,
        "",
    );
    drop(project);

    let replay = "replay run.zip --run-programs --json";
    elsewhere.expect(replay, 2, "value of DB_PASSWORD and JDBC_PASSWORD and");
    let values = "admin_password=xyzzyxyzzy-2\nadmin_password_2=xyzzyxyzzy-3\nQUEUE=xyzzyxyzzy-5\n\
        dsn=Pwd=xyzzyxyzzy-4\nJDBC_PASSWORD=xyzzyxyzzy'6\nOPTIONS_API_TOKEN=xyzzyxyzzy-7\n";
    let shell = values.replace('\n', " ");
    let wrong = format!("{shell}DB_PASSWORD=xyzzyxyzzy-0 {replay}");
    elsewhere.expect(&wrong, 2, "value of DB_PASSWORD. Export");

    let right = format!("{shell}DB_PASSWORD=xyzzyxyzzy-1 {replay}");
    elsewhere.expect(&right, 65, "copy it to ./.env.example");
    elsewhere.write(".env.example", HARMLESS);
    elsewhere.expect(&right, 6, "copy it to ./.env.test");
    DOTENV_FILES
        .iter()
        .for_each(|it| elsewhere.write(it.0, it.1));
    let replayed = elsewhere.expect(&right, 1, digest);
    assert!(!replayed.contains("warning"), "{replayed}");

    elsewhere.write("system.yaml", SYSTEM);
    elsewhere.expect(replay, 1, digest);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_secret_that_a_replay_has_restored_stays_hidden_without_its_file() {
    let system = "format: 1\nname: s\nbinary: sh\nargs: ['{system_dir}/node.sh']\nchecks: { ok: { run: ['true'] } }\n";
    let project = Project::new(&[
        ("system.yaml", system),
        (
            "node.sh",
            "sleep 2; echo token xyzzyxyzzy-1 refused; exit 1",
        ),
        (".env.test", "API_TOKEN=xyzzyxyzzy-1\n"),
        (
            "s.yaml",
            "format: 1\nname: s\ncluster: { nodes: 1 }\nduration: 3s\n",
        ),
    ]);
    let failure = "token ${API_TOKEN} refused";
    project.expect("run s.yaml --system system.yaml", 1, failure);
    let elsewhere = Project::new(&[]);
    let export = "export reports/latest/s/0 --system system.yaml --portable --out";
    project.expect(
        &format!("{export} {}", elsewhere.at("run.zip").display()),
        0,
        "",
    );
    drop(project);
    elsewhere.expect(
        "API_TOKEN=xyzzyxyzzy-1 replay run.zip --run-programs",
        1,
        failure,
    );
}

#[test]
fn an_error_in_a_system_file_quotes_no_secret() {
    for rest in [
        "env: { DB_PASSWORD: xyzzyxyzzy-1, 'A=B': c }",
        "env: { DB_PASSWORD: 'a xyzzyxyzzy {unknown}' }",
        "env: { A: 'host=db password=xyzzyxyzzy-1', B: [ }",
        "env:\n  SESSION: xyzzyxyzzy99: [",
        "env: { DB_PASSWORD: [xyzzyxyzzy-1] }",
        "env: [DB_PASSWORD=xyzzyxyzzy-1]",
        "params: { admin_password: { vary: [xyzzyxyzzy-1] } }",
    ] {
        let system = format!("format: 1\nname: s\nbinary: sh\n{rest}\n");
        let project = Project::new(&[("system.yaml", &system), ("kill.yaml", KILL)]);
        for line in ["lint system.yaml", "run kill.yaml --system system.yaml"] {
            project.expect(line, 65, "****");
        }
    }
}

#[test]
fn hiding_changes_neither_what_a_pattern_matches_nor_a_fingerprint() {
    let system = r#"format: 1
name: s
binary: sh
args: [-c, 'echo "ready $VALUE"; sleep 0.5; [ -e ran ] && exec sleep 999; touch ran; echo "login as $VALUE denied"; kill -ABRT $$']
restart: always
env: { VALUE: xyzzyxyzzy-1 }
ready: 'ready \w+-1$'
checks: { ok: { run: ["true"] } }
"#;
    let quiet = "format: 1\nname: quiet\ncluster: { nodes: 1 }\nduration: 1s\n";
    let expected =
        format!("{system}expected_failures: [{{ kind: exit, matches: 'as \\w+-1 denied' }}]\n");
    let mut results = Vec::new();
    for system in [system, &expected] {
        let plain = system.replace("xyzzyxyzzy", "visible");
        let [plain, hidden] = [plain, system.replace("VALUE", "PASSWORD")].map(|system| {
            let project = Project::new(&[("system.yaml", &system), ("quiet.yaml", quiet)]);
            let line = "run quiet.yaml --system system.yaml --json";
            let output =
                crate::support::squall(project.dir.path(), &Vec::from_iter(line.split(' ')));
            assert_clean(line, &output.stdout);
            let record: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
            [
                record["verdict"].to_string(),
                record["fingerprint"].to_string(),
            ]
        });
        assert_eq!(plain, hidden);
        results.push(hidden[0].clone());
    }
    assert_eq!(results, ["\"invalid\"", "\"valid\""]);
}

#[test]
fn the_output_of_a_client_program_is_quoted_without_its_secrets() {
    let scenario = "format: 1\nname: x\ncluster: { nodes: 1 }\nduration: 1s\n\
        workloads: [register: { clients: 1, think: 200ms }]\n";
    for script in [
        "echo $TOKEN >&2; exit 1",
        "read line; echo $TOKEN; read line",
    ] {
        let system = format!(
            "format: 1\nname: s\nbinary: sh\nargs: [-c, 'echo up; sleep 999']\nready: up\nprotocol: json-lines\n\
             client: {{ binary: sh, args: [-c, '{script}'], env: {{ TOKEN: xyzzyxyzzy-1 }}, workloads: [register] }}\n"
        );
        let project = Project::new(&[("system.yaml", &system), ("x.yaml", scenario)]);
        project.expect("run x.yaml --system system.yaml", 6, "${TOKEN}");
        project.assert_stores_no_secret();
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_test_has_its_secrets_and_its_files_do_not() {
    let check = ". ./api/.env.test; echo \"$API_KEY $GIVEN ${DSN##*=}\"\n\
        [ \"$GIVEN\" = \"db://app:$(echo xyzzy)xyzzy-2@db\" ] || exit 1; exit 7\n";
    let project = Project::new(&[
        ("check.sh", check),
        ("api/.env.test", "API_KEY=enp5eHl6-1\n"),
    ]);
    let line = "DSN=pwd=xyzzyxyzzy-3 test --jobs 1 --junit junit.xml \
        --env GIVEN=db://app:xyzzyxyzzy-2@db -- sh check.sh";
    let output = project.expect(line, 1, "code 7");
    assert!(output.contains("${API_KEY} ${GIVEN} ${DSN"), "{output}");
    project.assert_stores_no_secret();
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_test_has_the_secrets_of_its_command_line_and_its_files_do_not() {
    let check = "echo \"$@\"; [ \"$2\" = \"$(echo xyzzy)xyzzy-{1}\" ] || exit 1; exit 7\n";
    let project = Project::new(&[("check.sh", check)]);
    let line = "test --jobs 1 --junit junit.xml --prepare echo\t--token=xyzzyxyzzy-2 \
        --check=echo\tdb://app:xyzzyxyzzy-3@db -- sh check.sh --password xyzzyxyzzy-{1}";
    let output = project.expect(line, 1, "code 7");
    let shown = "--password ${SQUALL_SECRET_PASSWORD}";
    assert!(output.contains(shown), "{output}");
    project.assert_stores_no_secret();

    let replay = &output[output.find("replay ").unwrap()..];
    let replay = replay.lines().next().unwrap();
    project.expect(replay, 65, "this shell lacks $SQUALL_SECRET_PASSWORD");
    let shell = "SQUALL_SECRET_PASSWORD=xyzzyxyzzy-{1} SQUALL_SECRET_TOKEN=xyzzyxyzzy-2 \
        SQUALL_SECRET_DB_PASSWORD=xyzzyxyzzy-3";
    let replayed = project.expect(&format!("{shell} {replay}"), 1, "code 7");
    assert!(!replayed.contains("warning"), "{replayed}");
}

#[test]
fn a_job_gets_no_secret_from_the_commands_that_install_the_service() {
    let system = "format: 1\nname: s\nbinary: sh\nchecks: { ok: { run: ['true'] } }\n\
        install: { run: ['curl -u ann:xyzzyxyzzy-1 example.org'] }\n";
    let project = Project::new(&[("system.yaml", system), ("kill.yaml", KILL)]);
    let line = "night init --scheduler cron kill.yaml --system system.yaml";
    project.expect(line, 2, "write `curl -u ann:${PASSWORD} example.org`");
}

#[test]
fn unusual_values_are_secret_and_ordinary_words_are_not() {
    let harmless =
        "auth::tests::login_works --bypass localhost --monkey banana1 --tls-key /certs/server";
    let system = format!(
        "format: 1\nname: s\nbinary: sh\nenv: {{ HEADER: Bearer T0kenT0kenT0kenT0kenT0ken }}\n\
         args: ['{{system_dir}}/a.yaml', --pw, xyzzyxyzzy-1, --password, '[xyzzyxyzzy-2', \
         --api-token, -Xxyzzyxyzzy-3, --secret, $UP-xyzzyxyzzy4, '{}']\n",
        harmless.replace(' ', "', '")
    );
    let project = Project::new(&[("system.yaml", &system)]);
    let latin1 = b"# caf\xe9\nhash_key: customer\npassword: >-\n  xyzzyxyzzy-5\n";
    fs::write(project.at("a.yaml"), latin1).unwrap();
    let file = squall_binary::SystemFile::load(&project.at("system.yaml")).unwrap();
    assert_clean("system.yaml", &file.secrets().masked(system.as_bytes()));
    assert_clean("a.yaml", &file.secrets().masked(latin1));
    let text = format!("{harmless} customer");
    assert_eq!(file.secrets().hide(&text), text);
    // Stored plans have this name.
    assert!(file.secrets().from_variables("${env.HEADER}").is_ok());
}
