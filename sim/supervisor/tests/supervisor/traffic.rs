//! The record of a command's requests, and of the XML files that it writes.

use crate::{
    programs::program,
    simulation::{Node, simulate},
};
use squall_supervisor::{CommandRunner, Program, RunOptions, Traffic, run_with};
use std::time::Duration;
use tokio::sync::oneshot;

fn shell(script: &str) -> Program {
    let mut program = Program::new("/bin/sh");
    program.args = vec!["-ec".into(), script.into()];
    program
}

/// Runs two commands at once on n1, with the server on n2, and returns their records.
fn watch(commands: [Program; 2]) -> [Traffic; 2] {
    let server = program("traffic", "serve");
    simulate(1, async move |node| {
        Node::new(&node.machine, 2).start_until_ready(server).await;
        let (sender, records) = oneshot::channel();
        node.machine.boot(node.host, |_| async move {
            let mut options = RunOptions::default();
            let runner = CommandRunner::beside(&mut options);
            let [first, second] = commands.map(async |command| {
                let traffic = Traffic::default();
                runner.watching(&traffic).run(command, |_, _| {}).await;
                traffic
            });
            let host = run_with(shell("sleep 5"), options, |_, _| {});
            let (_, first, second) = tokio::join!(host, first, second);
            _ = sender.send([first, second]);
            std::future::pending().await
        });
        records.await.unwrap()
    })
}

/// Lists the data and the result of each exchange.
fn replies(traffic: &Traffic) -> String {
    let all = traffic.exchanges(Duration::from_secs(5)).into_iter();
    let all = all.map(|it| format!("{:?} {:?}", it.data.map(|it| it.0), it.reply));
    Vec::from_iter(all).join(", ")
}

#[test]
fn each_request_has_its_own_result() {
    for (letters, expected) in [
        (
            "nec",
            "Some(Normal) Normal, None Outage(ServerError), Some(Normal) Normal",
        ),
        ("nh", "Some(Normal) Normal, None Outage(Unanswered)"),
        ("p", "Some(Normal) Outage(Broken)"),
        ("cn", "Some(Normal) Normal, None Outage(Broken)"),
    ] {
        let [served, refused] = watch([
            program("traffic", &format!("get {letters}")),
            program("traffic", "get"),
        ]);
        assert_eq!(replies(&served), expected, "{letters}");
        assert_eq!(replies(&refused), "None Outage(Refused)");
    }
}

#[test]
fn commands_that_write_to_one_path_keep_their_own_documents() {
    let script = |name| format!("echo log >log; (printf '<{name}'; sleep 1; printf '/>') >r.xml");
    let documents = watch(["a", "b"].map(|it| shell(&script(it)))).map(|it| it.take_documents());
    assert_eq!(documents, [[b"<a/>".to_vec()], [b"<b/>".to_vec()]]);
}
