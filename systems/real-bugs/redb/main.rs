//! A store on redb, with its default durability. After an error, it closes and reopens the database, as redb requires.

#[path = "../shared/http.rs"]
mod http;

use http::Result;
// The traits that these calls need differ between versions.
use redb::*;
use std::sync::RwLock;
use std::time::Duration;

const FILE: &str = "data.redb";
const TABLE: TableDefinition<&str, &[u8]> = TableDefinition::new("data");

struct Redb(RwLock<Option<Database>>);

impl Redb {
    fn with<T>(&self, operation: impl FnOnce(&Database) -> Result<T>) -> Result<T> {
        let result = match self.0.read().as_deref() {
            Ok(Some(database)) => operation(database),
            _ => give_up(),
        };
        if result.is_err() {
            let Ok(mut database) = self.0.write() else {
                give_up()
            };
            *database = None;
            *database = Some(reopen());
        }
        result
    }
}

/// Retries for five seconds, in case the disk is still failing.
fn reopen() -> Database {
    for _ in 0..50 {
        match Database::create(FILE) {
            Ok(database) => return database,
            Err(error) => eprintln!("cannot reopen the database: {error}"),
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    give_up()
}

fn give_up() -> ! {
    eprintln!("the database could not be reopened");
    std::process::exit(1)
}

/// A register is the row `KEY/`, and each member of a set is a row `KEY/HASH`.
impl http::Store for Redb {
    fn open() -> Result<Self> {
        Ok(Redb(RwLock::new(Some(Database::create(FILE)?))))
    }

    fn write(&self, key: &str, value: Option<&[u8]>) -> Result<()> {
        let key = &*format!("{key}/");
        self.with(|database| {
            let transaction = database.begin_write()?;
            match value {
                Some(value) => drop(transaction.open_table(TABLE)?.insert(key, value)?),
                None => drop(transaction.open_table(TABLE)?.remove(key)?),
            }
            Ok(transaction.commit()?)
        })
    }

    fn add(&self, key: &str, member: &[u8]) -> Result<()> {
        self.write(&format!("{key}/{:x}", http::hash(member)), Some(member))
    }

    fn read(&self, key: &str) -> Result<Vec<u8>> {
        Ok(self.members(key)?.pop().unwrap_or_default())
    }

    fn members(&self, key: &str) -> Result<Vec<Vec<u8>>> {
        self.with(|database| {
            let transaction = database.begin_read()?;
            let table = match transaction.open_table(TABLE) {
                Err(TableError::TableDoesNotExist(_)) => return Ok(vec![]),
                table => table?,
            };
            let (start, end) = (format!("{key}/"), format!("{key}/~"));
            let rows = table.range(start.as_str()..end.as_str())?;
            rows.map(|row| Ok(row?.1.value().to_vec())).collect()
        })
    }
}

fn main() -> Result<()> {
    http::serve::<Redb>()
}
