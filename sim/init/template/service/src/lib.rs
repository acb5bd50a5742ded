//! An example service: one node stores registers in a file. Each request is a line, `put KEY VALUE` or `get KEY`.
//!
//! This is ordinary tokio code. In a normal build, `fs` and `net` are std's and tokio's own modules, and `bug!`, `failpoint!` and
//! `sometimes!` do nothing.

use squall_host::{bug, failpoint, fs, net, sometimes};
use std::{
    collections::BTreeMap,
    io::{self, Write},
    net::SocketAddr,
    sync::{Arc, Mutex},
};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};

struct Store {
    file: fs::File,
    values: BTreeMap<String, String>,
    /// False if a write or a sync of `file` has failed.
    is_intact: bool,
}

impl Store {
    fn open() -> io::Result<Store> {
        let mut values = BTreeMap::new();
        let bytes = match fs::read("ledger") {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            result => result?,
        };
        // A power loss can cut the last line short or leave zeros in it. That line was never acknowledged, so it is dropped.
        let text = String::from_utf8_lossy(&bytes);
        for line in text
            .split_inclusive('\n')
            .filter_map(|line| line.strip_suffix('\n'))
            .filter(|line| !line.contains('\0'))
        {
            if let Some((key, value)) = line.split_once(' ') {
                values.insert(key.to_string(), value.to_string());
            }
        }
        let whole: String = values
            .iter()
            .map(|(key, value)| format!("{key} {value}\n"))
            .collect();
        let mut file = fs::File::create("ledger.new")?;
        file.write_all(whole.as_bytes())?;
        file.sync_all()?;
        fs::rename("ledger.new", "ledger")?;
        fs::File::open(".")?.sync_all()?;
        Ok(Store {
            file,
            values,
            is_intact: true,
        })
    }

    fn put(&mut self, key: &str, value: &str) -> io::Result<()> {
        // After a failed sync, even later writes to the same file can be lost, so this starts a new one.
        if !self.is_intact {
            *self = Store::open()?;
        }
        self.is_intact = false;
        self.file.write_all(format!("{key} {value}\n").as_bytes())?;
        if !bug!("no-sync", "a write is acknowledged before it is durable") {
            self.file.sync_all()?;
        }
        self.is_intact = true;
        self.values.insert(key.to_string(), value.to_string());
        Ok(())
    }
}

async fn handle(store: &Mutex<Store>, line: &str) -> io::Result<String> {
    let words: Vec<&str> = line.split(' ').collect();
    Ok(match words[..] {
        ["put", key, value] => {
            store.lock().expect("not poisoned").put(key, value)?;
            failpoint!("before-ack", "a write is durable but not yet acknowledged").await?;
            "ok\n".to_string()
        }
        ["get", key] => {
            let value = store.lock().expect("not poisoned").values.get(key).cloned();
            if value.is_none() {
                sometimes!(
                    "read-nothing",
                    "a client reads a key that was never written"
                );
            }
            format!("= {}\n", value.unwrap_or_default())
        }
        _ => "refused\n".to_string(),
    })
}

/// Runs one node. The primary serves requests and the others reject them.
pub async fn run(addr: SocketAddr, is_primary: bool) -> io::Result<()> {
    let listener = net::TcpListener::bind(addr).await?;
    let store = if is_primary {
        Some(Arc::new(Mutex::new(Store::open()?)))
    } else {
        None
    };
    loop {
        let (stream, _) = listener.accept().await?;
        let store = store.clone();
        tokio::spawn(async move {
            let (read, mut write) = stream.into_split();
            let mut lines = BufReader::new(read).lines();
            while let Ok(Some(line)) = lines.next_line().await {
                let response = match &store {
                    Some(store) => handle(store, &line).await,
                    None => Ok("refused\n".to_string()),
                };
                let Ok(response) = response else { return };
                if write.write_all(response.as_bytes()).await.is_err() {
                    return;
                }
            }
        });
    }
}
