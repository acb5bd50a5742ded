//! Names the edges that Go, Java, .NET and Python report by number, from their symbol tables.

use crate::{
    container::User,
    linux::{credentials::Credentials, fs::FileSystem, tracee::Location},
    program::INSTALL_DIR,
};
use std::{
    collections::BTreeMap,
    ops::RangeInclusive,
    sync::{Arc, OnceLock},
};

/// The most bytes that are read of a symbol table.
const TABLE_MAX: usize = 256 << 20;

/// The function and the position of each edge.
type Table = BTreeMap<u64, (String, String)>;

struct Module {
    edges: RangeInclusive<u64>,
    /// The file name of the symbol table.
    name: String,
    /// The paths at which the table may be.
    paths: Vec<String>,
    table: OnceLock<Table>,
}

/// The instrumented modules of a process.
#[derive(Clone, Default)]
pub(crate) struct EdgeNames {
    modules: Vec<Arc<Module>>,
    /// The last symbol table that the process has opened itself, as the Python SDK does.
    opened: Option<String>,
}

impl EdgeNames {
    pub(crate) fn note_open(&mut self, path: &str) {
        if path.ends_with(".sym.tsv") {
            self.opened = Some(path.to_string());
        }
    }

    pub(crate) fn add_module(&mut self, edges: RangeInclusive<u64>, table: &str) {
        let name = table.rsplit('/').next().unwrap_or_default();
        let opened = self.opened.take().filter(|it| it.ends_with(name));
        let usual = [
            format!("/symbols/{name}"),
            format!("{INSTALL_DIR}/bin/{name}"),
        ];
        self.modules.push(Arc::new(Module {
            edges,
            name: printable(name),
            paths: opened.into_iter().chain(usual).collect(),
            table: OnceLock::new(),
        }));
    }

    /// Returns the location of `edge`, unless it belongs to no module.
    pub(super) fn locate(&self, edge: u64, fs: &FileSystem) -> Option<Location> {
        let module = self.modules.iter().find(|it| it.edges.contains(&edge))?;
        let table = module.table.get_or_init(|| {
            let mut tables = module.paths.iter().filter_map(|it| read_table(fs, it));
            tables.next().unwrap_or_default()
        });
        let number = edge - module.edges.start();
        let unnamed = || (format!("edge {number}"), module.name.clone());
        let (function, position) = table.get(&number).cloned().unwrap_or_else(unnamed);
        // Go hands over the CPU of a thread that is in a C function.
        Some(Location {
            function,
            position,
            is_library: false,
            is_go: false,
        })
    }
}

fn printable(text: &str) -> String {
    text.chars()
        .filter(|it| !it.is_control())
        .take(256)
        .collect()
}

/// Reads tab-separated rows, which follow comments and a row of column names.
fn read_table(fs: &FileSystem, path: &str) -> Option<Table> {
    let root = Credentials::of(&User {
        id: 0,
        ..User::default()
    });
    let (file, _) = fs.open_real(&root, "/", path).ok()?;
    let bytes = file.read(0, TABLE_MAX).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    let mut rows = text.lines().filter(|it| !it.starts_with('#'));
    let header = rows.next()?;
    let columns = ["address", "class", "function", "file", "begin_line"]
        .map(|name| header.split('\t').position(|it| it == name));
    let entries = rows.filter_map(|row| {
        let [edge, class, function, file, line] =
            columns.map(|index| index.and_then(|it| row.split('\t').nth(it)).unwrap_or(""));
        let function = printable(format!("{class}.{function}").trim_start_matches('.'));
        Some((
            edge.parse().ok()?,
            (function, printable(&format!("{file}:{line}"))),
        ))
    });
    Some(entries.collect())
}
