//! A store on jammdb, with the default options, in which each commit syncs.

#[path = "../../../systems/real-bugs/shared/http.rs"]
mod http;

use http::Result;
use jammdb::{DB, Error};

const BUCKET: &str = "items";

struct Jammdb(DB);

/// A register is the row `KEY/`, and each member of a set is a row `KEY/HASH`.
impl http::Store for Jammdb {
    fn open() -> Result<Self> {
        let database = DB::open("data.db")?;
        let transaction = database.tx(true)?;
        transaction.get_or_create_bucket(BUCKET)?;
        transaction.commit()?;
        Ok(Jammdb(database))
    }

    fn write(&self, key: &str, value: Option<&[u8]>) -> Result<()> {
        let key = format!("{key}/");
        let transaction = self.0.tx(true)?;
        let bucket = transaction.get_bucket(BUCKET)?;
        match value {
            Some(value) => drop(bucket.put(key, value.to_vec())?),
            None => match bucket.delete(key) {
                Err(Error::KeyValueMissing) => {}
                result => drop(result?),
            },
        }
        Ok(transaction.commit()?)
    }

    fn add(&self, key: &str, member: &[u8]) -> Result<()> {
        self.write(&format!("{key}/{:x}", http::hash(member)), Some(member))
    }

    fn read(&self, key: &str) -> Result<Vec<u8>> {
        let transaction = self.0.tx(false)?;
        let row = transaction.get_bucket(BUCKET)?.get_kv(format!("{key}/"));
        Ok(row.map(|row| row.value().to_vec()).unwrap_or_default())
    }

    fn members(&self, key: &str) -> Result<Vec<Vec<u8>>> {
        let prefix = format!("{key}/");
        let transaction = self.0.tx(false)?;
        let rows = transaction.get_bucket(BUCKET)?.kv_pairs();
        let rows = rows.filter(|row| row.key().starts_with(prefix.as_bytes()));
        Ok(rows.map(|row| row.value().to_vec()).collect())
    }
}

fn main() -> Result<()> {
    http::serve::<Jammdb>()
}
