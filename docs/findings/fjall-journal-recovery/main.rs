//! A store on fjall. Each change is a batch with `PersistMode::SyncAll`, and the process exits if the database is poisoned.

#[path = "../../../systems/real-bugs/shared/http.rs"]
mod http;

use fjall::{Database, Keyspace, KeyspaceCreateOptions, PersistMode, Readable};
use http::Result;

struct Fjall {
    items: Keyspace,
    database: Database,
}

/// A register is the row `KEY/`, and each member of a set is a row `KEY/HASH`.
impl http::Store for Fjall {
    fn open() -> Result<Self> {
        // With more workers, the first one can spin while the others are busy, which makes runs very slow.
        let database = Database::builder("db").worker_threads(1).open()?;
        let options = || KeyspaceCreateOptions::default().max_memtable_size(64 << 10);
        let items = database.keyspace("items", options)?;
        Ok(Fjall { items, database })
    }

    fn write(&self, key: &str, value: Option<&[u8]>) -> Result<()> {
        let mut batch = self.database.batch().durability(Some(PersistMode::SyncAll));
        match value {
            Some(value) => batch.insert(&self.items, format!("{key}/"), value),
            None => batch.remove(&self.items, format!("{key}/")),
        }
        match batch.commit() {
            Err(fjall::Error::Poisoned) => {
                eprintln!("the database is poisoned");
                std::process::exit(1)
            }
            result => Ok(result?),
        }
    }

    fn add(&self, key: &str, member: &[u8]) -> Result<()> {
        self.write(&format!("{key}/{:x}", http::hash(member)), Some(member))
    }

    fn read(&self, key: &str) -> Result<Vec<u8>> {
        let value = self.items.get(format!("{key}/"))?;
        Ok(value.map(|value| value.to_vec()).unwrap_or_default())
    }

    fn members(&self, key: &str) -> Result<Vec<Vec<u8>>> {
        let snapshot = self.database.snapshot();
        let rows = snapshot.prefix(&self.items, format!("{key}/"));
        rows.map(|row| Ok(row.value()?.to_vec())).collect()
    }
}

fn main() -> Result<()> {
    http::serve::<Fjall>()
}
