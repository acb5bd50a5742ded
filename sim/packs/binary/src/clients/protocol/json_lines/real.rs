//! Runs a client program as an ordinary process, for `squall record`.

use super::{GRACE, STARTUP, messages, nodes_variable};
use crate::{
    clients::protocol::sender::{Attempted, RequestClient, shorten},
    file::{NodeInfo, SystemFile, Topology, with_params},
    nodes::executable,
    template::Template,
};
use squall_env::{real::TokioEnv, timeout};
use squall_generic::Request;
use squall_history::{ClientId, NodeId};
use squall_run::retry::AttemptError::{Permanent, Unknown};
use squall_scenario::Params;
use std::{
    io::{self, BufRead as _, BufReader, Write as _},
    path::Path,
    process::{Child, Command, Stdio},
    time::Duration,
};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

/// Returns the command that starts client number `ordinal`, or the reason why there is none.
pub(in crate::clients::protocol) fn command(
    file: &SystemFile,
    topology: &Topology,
    params: &Params,
    ordinal: u32,
) -> Result<Command, String> {
    let client = file.document.client.as_ref();
    let client = client.ok_or("the system file has no `protocol`, so it has no clients")?;
    if client.image.is_some() {
        return Err("a client with an `image` runs only in a simulation".to_string());
    }
    let dir = file
        .dir
        .join(".")
        .canonicalize()
        .map_err(|it| it.to_string())?;
    let mut values = with_params(topology.client_values(&file.document.peers), params);
    values.insert("system_dir".into(), Ok(dir.display().to_string()));
    let expand = |template: &Template| -> Result<String, String> {
        let text = template.try_expand(&values).map_err(|name| {
            format!("the client uses `{{{name}}}`, which --endpoints does not give")
        })?;
        // Nothing is mounted, so the program needs the path on the host.
        let on_host = client.mounts.0.iter().find_map(|(point, source)| {
            let rest = Path::new(&text).strip_prefix(point).ok()?;
            Some(
                dir.join(&source.0)
                    .join(rest)
                    .components()
                    .as_path()
                    .display()
                    .to_string(),
            )
        });
        Ok(on_host.unwrap_or(text))
    };
    let search_path = std::env::var_os("PATH").unwrap_or_default();
    let mut command =
        Command::new(executable::find(client.binary.0.as_ref(), &dir, &search_path)?.path);
    command.env("SQUALL_NODES", nodes_variable(topology));
    command.env("SQUALL_CLIENT", ClientId(ordinal).to_string());
    command.env("PYTHONUNBUFFERED", "1");
    for argument in &client.args.0 {
        command.arg(expand(argument)?);
    }
    for (name, value) in &client.env.0 {
        command.env(name, expand(value)?);
    }
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    Ok(command)
}

/// A running client program and its lines of output. Dropping this kills it.
struct Process(Child, UnboundedReceiver<String>);

impl Process {
    fn start(command: &mut Command) -> io::Result<Process> {
        let (mut child, (sender, lines)) = (command.spawn()?, unbounded_channel());
        let output = BufReader::new(child.stdout.take().expect("standard output is a pipe"));
        std::thread::spawn(move || {
            let lines = output.lines().map_while(Result::ok);
            let lines = lines.map(|line| line.trim_start_matches('\u{feff}').to_string());
            _ = lines
                .filter(|line| !line.trim().is_empty())
                .try_for_each(|line| sender.send(line));
        });
        Ok(Process(child, lines))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

pub(in crate::clients::protocol) struct RealProgramClient {
    command: Command,
    /// The process, while it waits for an operation.
    idle: Option<Process>,
    nodes: Vec<NodeInfo>,
    contacted: Option<NodeId>,
    last_id: u64,
}

impl RealProgramClient {
    pub(in crate::clients::protocol) fn new(
        command: Command,
        topology: &Topology,
    ) -> RealProgramClient {
        RealProgramClient {
            command,
            idle: None,
            nodes: topology.nodes.clone(),
            contacted: None,
            last_id: 0,
        }
    }
}

impl RequestClient for RealProgramClient {
    async fn attempt(&mut self, request: &Request, node: &NodeInfo, limit: Duration) -> Attempted {
        // After any error the process is dropped, so that no late outcome can be misattributed.
        let (mut process, allowed) = match self.idle.take() {
            Some(process) => (process, limit + GRACE),
            None => match Process::start(&mut self.command) {
                Ok(process) => (process, limit + GRACE + STARTUP),
                Err(error) => return Err(Permanent(format!("cannot start the client: {error}"))),
            },
        };
        self.last_id += 1;
        let operation = messages::operation(self.last_id, request, node, limit);
        let input = process.0.stdin.as_mut().expect("standard input is a pipe");
        // If the program has exited, the end of its output shows that.
        _ = writeln!(input, "{operation}");
        let line = match timeout::<TokioEnv, _>(allowed, process.1.recv()).await {
            Ok(Some(line)) => line,
            Ok(None) => return Err(Unknown("the client program exited".to_string())),
            Err(_) => {
                return Err(Unknown(
                    "the client program printed no outcome in time".into(),
                ));
            }
        };
        let (outcome, contacted) = messages::outcome(self.last_id, request, &self.nodes, &line)
            .map_err(|problem| {
                let line = shorten(&line);
                Unknown(format!(
                    "the client program printed `{line}`, but {problem}"
                ))
            })?;
        (self.idle, self.contacted) = (Some(process), contacted);
        outcome
    }

    fn take_contacted(&mut self) -> Option<NodeId> {
        self.contacted.take()
    }

    fn close(&mut self) {
        self.idle = None;
    }
}
