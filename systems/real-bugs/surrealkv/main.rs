//! A store on SurrealKV that syncs every commit. The library's log goes to standard error.

#[path = "../shared/http.rs"]
mod http;

use http::Result;
use surrealkv::{Durability, Error, Mode, Transaction, Tree, TreeBuilder};
use tokio::runtime::{Builder, Runtime};

const MEMTABLE_BYTES: usize = 16 << 10;

struct Surreal {
    tree: Tree,
    runtime: Runtime,
}

/// A register is the row `KEY`, and each member of a set is a row `KEY/HASH`.
impl http::Store for Surreal {
    fn open() -> Result<Self> {
        let runtime = Builder::new_multi_thread()
            .worker_threads(2)
            .enable_time()
            .build()?;
        let builder = TreeBuilder::new()
            .with_path("db".into())
            .with_max_memtable_size(MEMTABLE_BYTES);
        let tree = runtime
            .block_on(async { builder.build() })
            .map_err(|error| format!("cannot open the database: {error}"))?;
        Ok(Surreal { tree, runtime })
    }

    fn write(&self, key: &str, value: Option<&[u8]>) -> Result<()> {
        loop {
            let mut transaction = self.tree.begin()?;
            match value {
                Some(value) => transaction.set(key.as_bytes(), value)?,
                None => transaction.delete(key.as_bytes())?,
            }
            // In 0.16, each write resets the durability, so this must come last.
            transaction.set_durability(Durability::Immediate);
            match self.runtime.block_on(transaction.commit()) {
                Err(Error::TransactionWriteConflict) => {
                    std::thread::sleep(std::time::Duration::from_millis(1))
                }
                result => return Ok(result?),
            }
        }
    }

    fn add(&self, key: &str, member: &[u8]) -> Result<()> {
        self.write(&format!("{key}/{:x}", http::hash(member)), Some(member))
    }

    fn read(&self, key: &str) -> Result<Vec<u8>> {
        let transaction = self.tree.begin_with_mode(Mode::ReadOnly)?;
        let value = transaction.get(key.as_bytes())?;
        Ok(value.map(|it| it.to_vec()).unwrap_or_default())
    }

    fn members(&self, key: &str) -> Result<Vec<Vec<u8>>> {
        let transaction = self.tree.begin_with_mode(Mode::ReadOnly)?;
        let (start, end) = (format!("{key}/"), format!("{key}/~"));
        scan(&transaction, start.as_bytes(), end.as_bytes())
    }
}

impl Drop for Surreal {
    fn drop(&mut self) {
        if let Err(error) = self.runtime.block_on(self.tree.close()) {
            eprintln!("cannot close the database: {error}");
        }
    }
}

#[cfg(not(feature = "cursor"))]
fn scan(transaction: &Transaction, start: &[u8], end: &[u8]) -> Result<Vec<Vec<u8>>> {
    let rows = transaction.range(start, end)?;
    rows.map(|row| Ok(row?.1.to_vec())).collect()
}

#[cfg(feature = "cursor")]
fn scan(transaction: &Transaction, start: &[u8], end: &[u8]) -> Result<Vec<Vec<u8>>> {
    use surrealkv::LSMIterator;

    let mut cursor = transaction.range(start, end)?;
    let mut values = vec![];
    cursor.seek_first()?;
    while cursor.valid() {
        values.push(cursor.value()?.to_vec());
        cursor.next()?;
    }
    Ok(values)
}

fn main() -> Result<()> {
    env_logger::init();
    http::serve::<Surreal>()
}
