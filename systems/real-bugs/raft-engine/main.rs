//! A store on Raft Engine, in which each key is the log of one Raft group. A set is all the entries of its log. A register is
//! the last entry, and its log is compacted every few writes.

#[path = "../shared/http.rs"]
mod http;

use http::Result;
use protobuf::well_known_types::Any;
use raft_engine::{Command, Config, Engine, LogBatch, MessageExt, ReadableSize};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

const COMPACT_EVERY: u64 = 16;

/// An entry is an `Any` with its index in `type_url`.
struct Entries;

impl MessageExt for Entries {
    type Entry = Any;

    fn index(entry: &Any) -> u64 {
        entry.type_url.parse().expect("an entry has an index")
    }
}

struct Logs {
    engine: Arc<Engine>,
    /// As in Raft, only one thread at a time uses a group.
    locks: Vec<Mutex<()>>,
}

impl Logs {
    fn lock_group(&self, key: &str) -> (u64, MutexGuard<'_, ()>) {
        let group = http::hash(key.as_bytes());
        (
            group,
            self.locks[group as usize % self.locks.len()]
                .lock()
                .unwrap(),
        )
    }

    fn append(&self, key: &str, value: &[u8], compact: bool) -> Result<()> {
        let (group, _lock) = self.lock_group(key);
        let index = self.engine.last_index(group).unwrap_or(0) + 1;
        let entry = Any {
            type_url: index.to_string(),
            value: value.to_vec(),
            ..Any::default()
        };
        let mut batch = LogBatch::default();
        batch.add_entries::<Entries>(group, &[entry])?;
        if compact && index % COMPACT_EVERY == 0 {
            batch.add_command(group, Command::Compact { index });
        }
        self.engine.write(&mut batch, true)?;
        Ok(())
    }
}

/// An I/O error may pass, but a Raft node cannot continue with a corrupt log.
fn unless_corrupt<T>(result: raft_engine::Result<T>) -> Result<T> {
    if let Err(error @ raft_engine::Error::Corruption(_)) = &result {
        panic!("cannot read the log: {error}");
    }
    Ok(result?)
}

impl http::Store for Logs {
    fn open() -> Result<Self> {
        let engine = Arc::new(Engine::open(Config {
            dir: "db".into(),
            target_file_size: ReadableSize::kb(16),
            purge_threshold: ReadableSize::kb(64),
            ..Config::default()
        })?);
        let purged = Arc::downgrade(&engine);
        std::thread::spawn(move || {
            loop {
                std::thread::sleep(Duration::from_millis(200));
                let Some(engine) = purged.upgrade() else {
                    return;
                };
                if let Err(error) = engine.purge_expired_files() {
                    eprintln!("cannot purge: {error}");
                }
            }
        });
        Ok(Logs {
            engine,
            locks: (0..64).map(|_| Mutex::default()).collect(),
        })
    }

    fn write(&self, key: &str, value: Option<&[u8]>) -> Result<()> {
        self.append(key, value.unwrap_or_default(), true)
    }

    fn add(&self, key: &str, member: &[u8]) -> Result<()> {
        self.append(key, member, false)
    }

    fn read(&self, key: &str) -> Result<Vec<u8>> {
        let (group, _lock) = self.lock_group(key);
        let Some(last) = self.engine.last_index(group) else {
            return Ok(vec![]);
        };
        let entry = unless_corrupt(self.engine.get_entry::<Entries>(group, last))?;
        Ok(entry.ok_or("the last entry is missing")?.value)
    }

    fn members(&self, key: &str) -> Result<Vec<Vec<u8>>> {
        let (group, _lock) = self.lock_group(key);
        let mut entries = vec![];
        if let (Some(first), Some(last)) = (
            self.engine.first_index(group),
            self.engine.last_index(group),
        ) {
            unless_corrupt(self.engine.fetch_entries_to::<Entries>(
                group,
                first,
                last + 1,
                None,
                &mut entries,
            ))?;
        }
        Ok(entries.into_iter().map(|entry| entry.value).collect())
    }
}

/// Prints the engine's warnings.
struct Logger;

impl log::Log for Logger {
    fn enabled(&self, _: &log::Metadata) -> bool {
        true
    }

    fn log(&self, record: &log::Record) {
        let line = format!("{} {}\n", record.level(), record.args());
        eprint!("{line}");
    }

    fn flush(&self) {}
}

fn main() -> Result<()> {
    log::set_logger(&Logger).map_err(|error| error.to_string())?;
    log::set_max_level(log::LevelFilter::Warn);
    // The engine panics if a sync fails, and expects that to end the process.
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        report(panic);
        std::process::exit(101)
    }));
    http::serve::<Logs>()
}
