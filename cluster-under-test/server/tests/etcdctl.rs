//! Runs etcdctl 3.4 and 3.5 against a three-node cluster and checks the output of each command.

use crate::support::{Cluster, Process, free_ports, program};
use std::{
    io::Write,
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
    time::{Duration, Instant},
};

/// An etcdctl binary and the cluster that it connects to.
struct Ctl {
    program: PathBuf,
    endpoints: String,
    checks: usize,
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

impl Ctl {
    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command
            .env("ETCDCTL_API", "3")
            .arg("--endpoints")
            .arg(&self.endpoints)
            .args(["--command-timeout", "20s"])
            .args(args);
        command
    }

    fn run_with(&self, args: &[&str], input: &str) -> Output {
        let mut child = self
            .command(args)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        child
            .stdin
            .take()
            .unwrap()
            .write_all(input.as_bytes())
            .unwrap();
        child.wait_with_output().unwrap()
    }

    /// Runs a command, asserts that it succeeds and returns its stdout.
    fn run(&mut self, args: &[&str]) -> String {
        self.checks += 1;
        let out = self.run_with(args, "");
        assert!(
            out.status.success(),
            "{args:?}: {}{}",
            text(&out.stdout),
            text(&out.stderr)
        );
        text(&out.stdout)
    }

    /// Asserts that a command succeeds and prints exactly `expect`.
    fn assert_prints(&mut self, args: &[&str], expect: &str) {
        let output = self.run(args);
        assert_eq!(output.trim_end(), expect, "{args:?}");
    }

    /// Asserts that a command fails and that its output contains `expected`.
    fn assert_fails(&mut self, args: &[&str], expected: &str) {
        self.checks += 1;
        let out = self.run_with(args, "");
        let output = text(&out.stdout) + &text(&out.stderr);
        assert!(
            !out.status.success() && output.contains(expected),
            "{args:?}: {output}"
        );
    }

    fn start(&self, args: &[&str]) -> Running {
        let output = tempfile::NamedTempFile::new().unwrap();
        let child = self
            .command(args)
            .stdin(Stdio::piped())
            .stdout(output.reopen().unwrap())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        Running {
            process: Process(child),
            output,
        }
    }
}

/// An etcdctl that runs in the background.
struct Running {
    process: Process,
    output: tempfile::NamedTempFile,
}

impl Running {
    fn printed(&self) -> String {
        text(&std::fs::read(self.output.path()).unwrap())
    }

    /// Waits until the output contains `expected`.
    fn wait_for(&self, expected: &str) {
        eventually(&format!("etcdctl prints {expected:?}"), || {
            self.printed().contains(expected)
        });
    }

    /// Waits for the process to exit, and returns its output.
    fn finish(mut self) -> String {
        eventually("etcdctl exits", || {
            self.process.0.try_wait().unwrap().is_some()
        });
        self.printed()
    }

    /// Terminates the process and returns its output. Uses SIGTERM because a shell's background
    /// jobs ignore SIGINT.
    fn stop(self) -> String {
        let pid = self.process.0.id().to_string();
        assert!(
            Command::new("kill")
                .args(["-TERM", &pid])
                .status()
                .unwrap()
                .success()
        );
        self.finish()
    }
}

fn eventually(description: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Duration::from_secs(60);
    let began = now();
    while !condition() {
        assert!(
            now() - began < deadline,
            "timed out after {deadline:?} waiting until {description}"
        );
        pause(50);
    }
}

#[allow(clippy::disallowed_methods, reason = "a test of real processes")]
fn now() -> Instant {
    Instant::now()
}

#[allow(clippy::disallowed_methods, reason = "a test of real processes")]
fn pause(ms: u64) {
    std::thread::sleep(Duration::from_millis(ms));
}

/// Returns the first word of the first line that contains `needle`.
fn first_word(output: &str, needle: &str) -> String {
    let line = output
        .lines()
        .find(|line| line.contains(needle))
        .unwrap_or_else(|| panic!("no {needle} in {output}"));
    line.split([',', ' ']).next().unwrap().to_string()
}

fn keys(ctl: &mut Ctl) {
    ctl.assert_prints(&["put", "a", "1"], "OK");
    ctl.assert_prints(&["put", "b", "2"], "OK");
    ctl.assert_prints(&["put", "c", "3"], "OK");
    ctl.assert_prints(&["put", "a", "4", "--prev-kv"], "OK\na\n1");
    ctl.assert_prints(&["get", "a"], "a\n4");
    ctl.assert_prints(&["get", "a", "--print-value-only"], "4");
    ctl.assert_prints(&["get", "nothing"], "");
    ctl.assert_prints(&["get", "", "--prefix", "--keys-only"], "a\n\nb\n\nc");
    ctl.assert_prints(&["get", "b", "--from-key", "--limit", "1"], "b\n2");
    ctl.assert_prints(&["get", "a", "c"], "a\n4\nb\n2");
    ctl.assert_prints(
        &[
            "get",
            "",
            "--prefix",
            "--order",
            "DESCEND",
            "--sort-by",
            "KEY",
        ],
        "c\n3\nb\n2\na\n4",
    );
    ctl.assert_prints(
        &[
            "get",
            "",
            "--prefix",
            "--order",
            "ASCEND",
            "--sort-by",
            "MODIFY",
            "--print-value-only",
        ],
        "2\n3\n4",
    );
    ctl.assert_prints(&["get", "a", "--consistency", "s"], "a\n4");
    let old = ctl.run(&["get", "a", "-w", "json"]);
    let revision: i64 = old
        .split("\"create_revision\":")
        .nth(1)
        .unwrap()
        .split(',')
        .next()
        .unwrap()
        .parse()
        .unwrap();
    ctl.assert_prints(&["get", "a", "--rev", &revision.to_string()], "a\n1");
    ctl.assert_fails(
        &["get", "a", "--rev", "999999"],
        "required revision is a future revision",
    );
    ctl.assert_prints(&["put", "a", "--ignore-value"], "OK");
    ctl.assert_fails(&["put", "nothing", "--ignore-value"], "key not found");
    ctl.assert_prints(&["del", "b", "--prev-kv"], "1\nb\n2");
    ctl.assert_prints(&["del", "b"], "0");
    ctl.assert_prints(&["del", "", "--prefix"], "2");
}

fn transactions(ctl: &mut Ctl) {
    ctl.assert_prints(&["put", "t", "1"], "OK");
    let txn = |ctl: &mut Ctl, text: &str| {
        ctl.checks += 1;
        let out = ctl.run_with(&["txn"], text);
        assert!(out.status.success(), "{}", self::text(&out.stderr));
        self::text(&out.stdout).trim().to_string()
    };
    assert_eq!(
        txn(
            ctl,
            "value(\"t\") = \"1\"\n\nput t 2\nget t\n\nput t no\n\n"
        ),
        "SUCCESS\n\nOK\n\nt\n2"
    );
    assert_eq!(
        txn(ctl, "version(\"t\") > \"5\"\n\nput t no\n\nget t\n\n"),
        "FAILURE\n\nt\n2"
    );
    assert_eq!(
        txn(
            ctl,
            "create(\"absent\") = \"0\"\nmod(\"t\") > \"1\"\n\ndel t\n\n\n"
        ),
        "SUCCESS\n\n1"
    );
}

fn watches(ctl: &mut Ctl) {
    let header = ctl.run(&["put", "w1", "old", "-w", "json"]);
    let revision = header
        .split("\"revision\":")
        .nth(1)
        .unwrap()
        .split([',', '}'])
        .next()
        .unwrap()
        .to_string();
    ctl.assert_prints(&["put", "w1", "new"], "OK");
    let history = ctl.start(&["watch", "w1", "--rev", &revision, "--prev-kv"]);
    let prefix = ctl.start(&["watch", "w", "--prefix"]);
    // etcdctl prints nothing when a watch is created, so write until it reports a write.
    eventually("the watch is created", || {
        ctl.run(&["put", "w0", "ready"]).contains("OK") && prefix.printed().contains("ready")
    });
    ctl.assert_prints(&["put", "w2", "x"], "OK");
    ctl.assert_prints(&["del", "w1"], "1");
    history.wait_for("DELETE\nw1\nnew\nw1\n");
    prefix.wait_for("DELETE\nw1\n");
    assert_eq!(
        history.stop().trim(),
        "PUT\nw1\nold\nPUT\nw1\nold\nw1\nnew\nDELETE\nw1\nnew\nw1"
    );
    assert_eq!(
        prefix.stop().trim_start_matches("PUT\nw0\nready\n").trim(),
        "PUT\nw2\nx\nDELETE\nw1"
    );
    ctl.checks += 2;
    ctl.assert_prints(&["put", "w1", "again"], "OK");
    let now = ctl.run(&["get", "w1", "-w", "json"]);
    let now = now
        .split("\"revision\":")
        .nth(1)
        .unwrap()
        .split([',', '}'])
        .next()
        .unwrap()
        .to_string();
    ctl.assert_prints(&["compaction", &now], &format!("compacted revision {now}"));
    ctl.assert_fails(
        &["compaction", &now],
        "required revision has been compacted",
    );
    ctl.assert_fails(
        &["get", "w1", "--rev", &revision],
        "required revision has been compacted",
    );
    ctl.assert_fails(
        &["watch", "w1", "--rev", &revision],
        "watch is canceled by the server",
    );
}

fn leases(ctl: &mut Ctl) {
    let granted = ctl.run(&["lease", "grant", "300"]);
    let id = granted.split(' ').nth(1).unwrap().to_string();
    assert!(granted.contains("granted with TTL(300s)"), "{granted}");
    ctl.assert_prints(&["put", "held", "x", "--lease", &id], "OK");
    let left = ctl.run(&["lease", "timetolive", &id, "--keys"]);
    assert!(
        left.contains("granted with TTL(300s)") && left.contains("attached keys([held])"),
        "{left}"
    );
    assert!(ctl.run(&["lease", "list"]).contains(&id));
    ctl.assert_prints(
        &["lease", "keep-alive", "--once", &id],
        &format!("lease {id} keepalived with TTL(300)"),
    );
    ctl.assert_prints(&["lease", "revoke", &id], &format!("lease {id} revoked"));
    ctl.assert_prints(&["get", "held"], "");
    ctl.assert_prints(
        &["lease", "timetolive", &id],
        &format!("lease {id} already expired"),
    );
    ctl.assert_fails(&["lease", "revoke", &id], "requested lease not found");
    ctl.assert_fails(
        &["put", "held", "x", "--lease", "1234"],
        "requested lease not found",
    );
    // A lease that is kept alive survives, while the other one expires.
    let ids: Vec<String> = (0..2)
        .map(|_| {
            ctl.run(&["lease", "grant", "5"])
                .split(' ')
                .nth(1)
                .unwrap()
                .to_string()
        })
        .collect();
    let keeper = ctl.start(&["lease", "keep-alive", &ids[0]]);
    ctl.assert_prints(&["put", "kept", "x", "--lease", &ids[0]], "OK");
    ctl.assert_prints(&["put", "lost", "x", "--lease", &ids[1]], "OK");
    eventually("the lease expires", || {
        text(&ctl.run_with(&["get", "lost"], "").stdout).is_empty()
    });
    ctl.assert_prints(&["get", "kept"], "kept\nx");
    drop(keeper);
    ctl.checks += 1;
}

fn locks_and_elections(ctl: &mut Ctl) {
    ctl.assert_prints(&["lock", "m", "echo", "held"], "held");
    let holder = ctl.start(&["lock", "m"]);
    eventually("the lock is taken", || {
        !text(
            &ctl.run_with(&["get", "m/", "--prefix", "--keys-only"], "")
                .stdout,
        )
        .is_empty()
    });
    let waiter = ctl.start(&["lock", "m", "echo", "mine"]);
    holder.wait_for("m/");
    eventually("the second client waits", || {
        ctl.run(&["get", "m/", "--prefix", "--keys-only"])
            .matches("m/")
            .count()
            == 2
    });
    assert_eq!(waiter.printed(), "", "the lock is still held");
    assert!(holder.stop().starts_with("m/"));
    assert_eq!(waiter.finish().trim(), "mine");
    let leader = ctl.start(&["elect", "e", "first"]);
    eventually("there is a leader", || {
        text(
            &ctl.run_with(&["get", "e/", "--prefix", "--print-value-only"], "")
                .stdout,
        )
        .contains("first")
    });
    let observer = ctl.start(&["elect", "-l", "e"]);
    let second = ctl.start(&["elect", "e", "second"]);
    leader.wait_for("first");
    observer.wait_for("first");
    eventually("the second candidate waits", || {
        ctl.run(&["get", "e/", "--prefix", "--print-value-only"])
            .contains("second")
    });
    assert!(leader.stop().contains("first"));
    second.wait_for("second");
    observer.wait_for("second");
    assert!(second.stop().contains("second"));
    let observed = observer.stop();
    assert!(
        observed
            .find("first")
            .is_some_and(|first| observed.find("second").is_some_and(|second| first < second)),
        "{observed}"
    );
    ctl.checks += 4;
}

fn membership_and_maintenance(ctl: &mut Ctl, cluster: &Cluster, dir: &Path) {
    // Use URLs, as most users do. etcdctl 3.4 then sends the whole URL as `:authority`.
    ctl.endpoints = cluster
        .clients
        .iter()
        .map(|addr| format!("http://{addr}"))
        .collect::<Vec<_>>()
        .join(",");
    let members = ctl.run(&["member", "list"]);
    assert_eq!(members.lines().count(), 3);
    assert!(
        members.lines().all(|line| line.contains("started")),
        "{members}"
    );
    let healthy = ctl.command(&["endpoint", "health"]).output().unwrap();
    assert_eq!(
        (text(&healthy.stdout) + &text(&healthy.stderr))
            .matches("is healthy")
            .count(),
        3
    );
    let hashes = ctl.run(&["endpoint", "hashkv"]);
    let hashes: std::collections::BTreeSet<&str> = hashes
        .lines()
        .map(|line| line.split(", ").nth(1).unwrap())
        .collect();
    assert_eq!(hashes.len(), 1, "the replicas' hashes differ");
    let status = |ctl: &mut Ctl| ctl.run(&["endpoint", "status", "-w", "fields"]);
    let leader = |ctl: &mut Ctl| {
        status(ctl)
            .split("\"Leader\" : ")
            .nth(1)
            .unwrap()
            .split('\n')
            .next()
            .unwrap()
            .to_string()
    };
    let before: u64 = leader(ctl).parse().unwrap();
    let other = members
        .lines()
        .map(|line| u64::from_str_radix(line.split(',').next().unwrap(), 16).unwrap())
        .find(|id| *id != before);
    let moved = ctl.run(&["move-leader", &format!("{:x}", other.unwrap())]);
    assert!(moved.contains("Leadership transferred"), "{moved}");
    assert_eq!(leader(ctl).parse(), Ok(other.unwrap()));
    assert_eq!(
        ctl.run(&["defrag"])
            .matches("Finished defragmenting")
            .count(),
        3
    );
    let one = cluster.clients[0].to_string();
    let file = dir.join("saved.db");
    let all_endpoints = std::mem::replace(&mut ctl.endpoints, one);
    ctl.run(&["snapshot", "save", file.to_str().unwrap()]);
    ctl.endpoints = all_endpoints;
    assert_eq!(std::fs::metadata(&file).unwrap().len() % 512, 32);
    ctl.assert_prints(&["alarm", "list"], "");
    ctl.assert_fails(&["user", "list"], "users and roles are not supported");
    // A member that never starts can be added, updated and removed.
    let url = format!("http://{}", free_ports(1)[0]);
    let added = ctl.run(&["member", "add", "n4", "--peer-urls", &url]);
    assert!(added.contains("added to cluster"), "{added}");
    let list = ctl.run(&["member", "list"]);
    assert!(
        list.lines()
            .any(|line| line.contains("unstarted") && line.contains(&url)),
        "{list}"
    );
    ctl.assert_fails(
        &["member", "add", "n5", "--peer-urls", &url],
        "Peer URLs already exists",
    );
    let id = first_word(&list, &url);
    let moved = format!("http://{}", free_ports(1)[0]);
    ctl.run(&["member", "update", &id, "--peer-urls", &moved]);
    assert!(ctl.run(&["member", "list"]).contains(&moved));
    ctl.run(&["member", "remove", &id]);
    assert_eq!(ctl.run(&["member", "list"]).lines().count(), 3);
    ctl.assert_fails(&["member", "remove", &id], "member not found");
}

fn checks(program: PathBuf) {
    let cluster = Cluster::start(3);
    let mut ctl = Ctl {
        program,
        endpoints: cluster.endpoints(),
        checks: 0,
    };
    eventually("the cluster serves", || {
        let out = ctl.run_with(&["endpoint", "health"], "");
        (text(&out.stdout) + &text(&out.stderr))
            .matches("is healthy")
            .count()
            == 3
            && text(&ctl.run_with(&["member", "list"], "").stdout)
                .matches(", started")
                .count()
                == 3
    });
    keys(&mut ctl);
    transactions(&mut ctl);
    watches(&mut ctl);
    leases(&mut ctl);
    locks_and_elections(&mut ctl);
    membership_and_maintenance(&mut ctl, &cluster, cluster.dir.path());
    assert!(ctl.checks >= 40, "only {} checks", ctl.checks);
    eprintln!("{} checks passed", ctl.checks);
}

#[test]
#[ignore = "needs etcdctl 3.5; set SQUALL_ETCD_35"]
fn works_with_etcdctl_3_5() {
    checks(program("etcdctl", "SQUALL_ETCD_35"));
}

#[test]
#[ignore = "needs etcdctl 3.4; set SQUALL_ETCD_34; the slow stage `exhaustive` runs it"]
fn full_works_with_etcdctl_3_4() {
    checks(program("etcdctl", "SQUALL_ETCD_34"));
}
