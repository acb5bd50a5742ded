//! A store on an index of Persy, with the default configuration, in which each commit syncs.

#[path = "../../../systems/real-bugs/shared/http.rs"]
mod http;

use http::Result;
use persy::{ByteVec, Config, Persy, ValueMode};

const INDEX: &str = "items";

struct Index(Persy);

/// A register is the row `KEY/`, and each member of a set is a row `KEY/HASH`.
impl http::Store for Index {
    fn open() -> Result<Self> {
        let persy = Persy::open_or_create_with("data.persy", Config::new(), |_| Ok(()))?;
        if !persy.exists_index(INDEX)? {
            let mut transaction = persy.begin()?;
            transaction.create_index::<String, ByteVec>(INDEX, ValueMode::Replace)?;
            transaction.prepare()?.commit()?;
        }
        Ok(Index(persy))
    }

    fn write(&self, key: &str, value: Option<&[u8]>) -> Result<()> {
        let key = format!("{key}/");
        let mut transaction = self.0.begin()?;
        match value {
            Some(value) => transaction.put(INDEX, key, ByteVec::new(value.to_vec()))?,
            None => transaction.remove::<String, ByteVec>(INDEX, key, None)?,
        }
        Ok(transaction.prepare()?.commit()?)
    }

    fn add(&self, key: &str, member: &[u8]) -> Result<()> {
        self.write(&format!("{key}/{:x}", http::hash(member)), Some(member))
    }

    fn read(&self, key: &str) -> Result<Vec<u8>> {
        let value = self.0.one::<String, ByteVec>(INDEX, &format!("{key}/"))?;
        Ok(value.map(|value| value.to_vec()).unwrap_or_default())
    }

    fn members(&self, key: &str) -> Result<Vec<Vec<u8>>> {
        let range = format!("{key}/")..format!("{key}/~");
        let rows = self.0.range::<String, ByteVec, _>(INDEX, range)?;
        let values = rows.flat_map(|(_, values)| values);
        Ok(values.map(|value| value.to_vec()).collect())
    }
}

fn main() -> Result<()> {
    http::serve::<Index>()
}
