//! Runs one node of the etcd-style service, the same code as in simulations, on real sockets and
//! files.

use clap::Parser;
use rustix::{
    process::{Resource, Rlimit, getrlimit, setrlimit},
    thread::disable_transparent_huge_pages,
};
use squall_allocator as _;
use squall_cluster::{Node, StartError};
use squall_server::{Flags, LogFormat, LoggingObserver, MetricsObserver, ServerEnv};
use std::{
    io::{self, IsTerminal},
    process::ExitCode,
    sync::Arc,
};
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::EnvFilter;

fn main() -> ExitCode {
    // The allocator requests 2 MB huge pages, which would stay mostly empty. If they cannot be
    // disabled, the node only uses more memory.
    let _ = disable_transparent_huge_pages(true);
    let flags = Flags::parse();
    let filter = match EnvFilter::try_new(&flags.log_level) {
        Ok(filter) => filter,
        Err(e) => return fail(&format!("--log-level: {e}")),
    };
    let log = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(io::stderr)
        .with_ansi(io::stderr().is_terminal());
    match flags.log_format {
        LogFormat::Text => log.init(),
        LogFormat::Json => log.json().init(),
    }
    // Each client needs a file descriptor, so raise the soft limit to the hard limit, as Go's
    // runtime does.
    let files = getrlimit(Resource::Nofile);
    if let Err(e) = setrlimit(
        Resource::Nofile,
        Rlimit {
            current: files.maximum,
            ..files
        },
    ) {
        tracing::warn!(why = %e, "cannot raise the open file limit above {:?}", files.current);
    }
    let runtime = match tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
    {
        Ok(runtime) => runtime,
        Err(e) => return fail(&format!("cannot start the tokio runtime: {e}")),
    };
    match runtime.block_on(run(&flags)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => fail(&message),
    }
}

fn fail(message: &str) -> ExitCode {
    eprintln!("squall-node: {message}");
    ExitCode::FAILURE
}

async fn run(flags: &Flags) -> Result<(), String> {
    let setup = flags.setup().await.map_err(|e| e.to_string())?;
    let (mut interrupt, mut terminate) = (
        signal(SignalKind::interrupt()).map_err(|e| e.to_string())?,
        signal(SignalKind::terminate()).map_err(|e| e.to_string())?,
    );
    let (id, cluster) = (setup.config.id, setup.config.cluster_id);
    let observer = MetricsObserver {
        logged: LoggingObserver {
            member: id,
            group: 0,
        },
        metrics: setup.metrics,
    };
    let started =
        Node::<ServerEnv>::start(setup.config, setup.net, setup.disk, Arc::new(observer)).await;
    let (node, service) = started.map_err(|e| e.to_string())?;
    let member = format!("{id:x}");
    tracing::info!(
        name = flags.name,
        member,
        cluster = format!("{cluster:x}"),
        clients = %node.addr(),
        peers = %node.peer_addr(),
        data = %flags.data_dir().display(),
        "serving"
    );
    let mut service = std::pin::pin!(service);
    tokio::select! {
        biased;
        error = &mut service => {
            if let StartError::Removed(_) = error {
                // Exit with 0, as etcd does, so that a supervisor does not restart the node.
                tracing::warn!(member, why = %error, "removed from the cluster; exiting");
                return Ok(());
            }
            tracing::error!(member, why = %error, "fatal error; exiting");
            return Err(error.to_string());
        }
        _ = interrupt.recv() => {}
        _ = terminate.recv() => {}
    }
    tracing::info!(member, "shutting down");
    // Keep polling the service, because peers need it during the leadership transfer.
    tokio::select! {
        biased;
        () = node.stop() => {}
        _ = service => {}
    }
    tracing::info!(member, "stopped");
    Ok(())
}
