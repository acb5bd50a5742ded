//! The database and the preparation that the user has requested.

use super::database::Database;

/// The additions to a system's service and test.
#[derive(Clone, Debug, Default)]
pub struct Backing {
    /// The database to add.
    pub database: Option<Database>,
    /// The command line that prepares the data, such as a migration.
    pub prepare: Option<String>,
    /// True if the service is a role even without those. The scenarios then fit further roles.
    pub needs_role: bool,
}

impl Backing {
    /// Returns `text` with the address at which a node reaches the database.
    pub(super) fn relocate(&self, text: &str) -> String {
        self.database
            .map_or(text.to_string(), |it| it.relocate(text))
    }

    pub(super) fn variables(&self) -> Vec<(String, String)> {
        Vec::from_iter(self.database.into_iter().flat_map(Database::variables))
    }
}
