//! Standard input, the simulated date, and several programs in one simulated process.

use crate::simulation::{abort_of, run_twice};
use squall_machine::{Machine, MachineConfig};
use squall_supervisor::{Exit, Program, RunOptions, run_with};
use std::time::{Duration, SystemTime};
use tokio::sync::{mpsc, oneshot};

fn command(path: &str, args: &[&str]) -> Program {
    let mut program = Program::new(path);
    program.args = args.iter().map(|arg| arg.to_string()).collect();
    program
}

/// Runs `program` with `input`, and returns its output.
async fn pipe_through(program: Program, input: Vec<u8>) -> Vec<String> {
    let ((send, receiver), (print, mut lines)) =
        (mpsc::unbounded_channel(), mpsc::unbounded_channel());
    send.send(input).unwrap();
    drop(send);
    let on_output = move |_, line: &str| _ = print.send(line.to_string());
    let mut options = RunOptions::default();
    options.input = Some(receiver);
    assert_eq!(run_with(program, options, on_output).await, Exit::Code(0));
    std::iter::from_fn(|| lines.try_recv().ok()).collect()
}

#[test]
fn client_host_runs_programs_one_after_another() {
    let mut config = MachineConfig::minimal(1);
    config.clients = 1;
    let outputs = Machine::run(config, |machine| async move {
        let (report, outputs) = oneshot::channel();
        machine.boot(machine.client_host(1), |_| async move {
            let random = command("/usr/bin/od", &["-N8", "/dev/urandom"]);
            _ = report.send([
                pipe_through(command("/usr/bin/wc", &["-c"]), vec![0; 200_000]).await,
                pipe_through(
                    command("/usr/bin/tee", &["file"]),
                    format!("a\n{}\n", "b".repeat(100_000)).into(),
                )
                .await,
                pipe_through(command("/bin/cat", &["file"]), Vec::new()).await,
                pipe_through(random.clone(), Vec::new()).await,
                pipe_through(random, Vec::new()).await,
            ]);
            Ok(())
        });
        outputs.await.unwrap()
    });
    let [count, echo, file, first_random, second_random] = outputs.unwrap();
    assert_eq!(count, ["200000"]);
    assert_eq!([echo, file], [["a", &"b".repeat(100_000)]; 2]);
    assert_ne!(first_random, second_random);
}

#[test]
fn date_sets_the_wall_clock() {
    let mut date = command("/bin/date", &["+%F"]);
    assert_eq!(run_twice(1, &date).lines, ["2026-01-01"]);
    date.date = Some(SystemTime::UNIX_EPOCH + Duration::from_secs(2_000_000_000));
    assert_eq!(run_twice(1, &date).lines, ["2033-05-18"]);
    date.date = Some(SystemTime::UNIX_EPOCH - Duration::from_secs(1));
    assert!(abort_of(date).message.contains("from 1970 to 2199"));
}
