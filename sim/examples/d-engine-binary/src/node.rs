//! A d-engine server with file storage. Usage: `d-engine-node CONFIG_FILE`

use d_engine_server::{FileStateMachine, FileStorageEngine, StandaloneEngine};
use std::{env, error::Error, sync::Arc};
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let config = env::args()
        .nth(1)
        .ok_or("usage: d-engine-node CONFIG_FILE")?;
    let storage = Arc::new(FileStorageEngine::new("db/storage".into())?);
    let state_machine = Arc::new(FileStateMachine::new("db/state_machine".into()).await?);
    let (stop, stopped) = tokio::sync::watch::channel(());
    let mut terminate = signal(SignalKind::terminate())?;
    tokio::spawn(async move {
        terminate.recv().await;
        _ = stop.send(());
    });
    StandaloneEngine::run_custom(storage, state_machine, stopped, Some(&config)).await?;
    Ok(())
}
