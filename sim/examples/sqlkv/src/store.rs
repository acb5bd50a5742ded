//! One member's copy of the data, in SQLite.

use rusqlite::{Connection, OptionalExtension};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tokio::{sync::Mutex, task::spawn_blocking};

/// A value and its version. Concurrent writes may choose the same version, and their values then
/// decide the order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Versioned {
    pub version: i64,
    pub value: String,
}

#[derive(Clone)]
pub struct Store(Arc<Mutex<Connection>>);

impl Store {
    pub fn open(path: &str, unsynced_commits: bool) -> rusqlite::Result<Store> {
        let db = Connection::open(path)?;
        db.pragma_update(None, "journal_mode", "WAL")?;
        // The planted bug: with `NORMAL`, SQLite syncs its log only at checkpoints.
        let synchronous = if unsynced_commits { "NORMAL" } else { "FULL" };
        db.pragma_update(None, "synchronous", synchronous)?;
        db.execute(
            "CREATE TABLE IF NOT EXISTS kv (key TEXT PRIMARY KEY, version INTEGER, value TEXT)",
            (),
        )?;
        // A killed process may have left a commit that is visible but not yet durable.
        db.pragma_update(None, "wal_checkpoint", "TRUNCATE")?;
        Ok(Store(Arc::new(Mutex::new(db))))
    }

    pub async fn get(&self, key: String) -> anyhow::Result<Option<Versioned>> {
        self.run(move |db| {
            db.prepare_cached("SELECT version, value FROM kv WHERE key = ?")?
                .query_row([key], |row| {
                    Ok(Versioned {
                        version: row.get(0)?,
                        value: row.get(1)?,
                    })
                })
                .optional()
        })
        .await
    }

    /// Stores `entry`, unless the key already has a newer one.
    pub async fn put(&self, key: String, entry: Versioned) -> anyhow::Result<()> {
        self.run(move |db| {
            db.prepare_cached(
                "INSERT INTO kv VALUES (?1, ?2, ?3)
                 ON CONFLICT DO UPDATE SET version = ?2, value = ?3
                 WHERE (version, value) < (?2, ?3)",
            )?
            .execute((key, entry.version, entry.value))
            .map(drop)
        })
        .await
    }

    /// Runs a query on a blocking thread.
    async fn run<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Connection) -> rusqlite::Result<T> + Send + 'static,
    ) -> anyhow::Result<T> {
        let db = self.0.clone().lock_owned().await;
        Ok(spawn_blocking(move || query(&db)).await??)
    }
}
