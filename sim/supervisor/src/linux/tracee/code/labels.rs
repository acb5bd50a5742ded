//! Names the sites of a file, so that a plan can list them.
//!
//! A name is a function and a number, as in `main.put#3`, and so survives changes to other functions.
//! The numbers run on through functions that have the same name.

use super::{
    origin::{Dependencies, Origin},
    symbols::Function,
};
use std::{collections::BTreeMap, ops::Range};

/// The most bytes of a function's name.
const NAME_MAX: usize = 160;

pub(crate) struct Label {
    pub(crate) name: String,
    pub(crate) origin: Origin,
    /// The indexes of the function's sites.
    pub(crate) sites: Range<usize>,
    /// The number of its first site.
    first: usize,
}

pub(crate) struct Labels {
    /// One for each function of the table.
    pub(crate) all: Vec<Label>,
    by_name: BTreeMap<String, Vec<usize>>,
}

impl Labels {
    /// `owners` has the index of each site's function, and `file` is the file's name.
    pub(super) fn new(
        functions: &[Function],
        owners: &[u32],
        dependencies: &Dependencies,
        file: &str,
    ) -> Labels {
        let (mut all, mut by_name) = (Vec::<Label>::new(), BTreeMap::<_, Vec<usize>>::new());
        for (index, function) in functions.iter().enumerate() {
            let mut name = function.name_in(file).replace(char::is_control, " ");
            let origin = dependencies.origin(&name, function.is_go, file);
            name.truncate(name.floor_char_boundary(NAME_MAX));
            let start = all.last().map_or(0, |it| it.sites.end);
            let count = owners[start..].partition_point(|it| *it as usize == index);
            let twins = by_name.entry(name.clone()).or_default();
            let first = twins
                .last()
                .map_or(1, |it| all[*it].first + all[*it].sites.len());
            twins.push(index);
            all.push(Label {
                name,
                origin,
                sites: start..start + count,
                first,
            });
        }
        Labels { all, by_name }
    }

    /// Returns the name of the site with the index `site`, which is in `function`.
    pub(crate) fn name(&self, function: u32, site: usize) -> String {
        let label = &self.all[function as usize];
        format!("{}#{}", label.name, label.first + site - label.sites.start)
    }

    /// Returns the index of the site with this name.
    pub(crate) fn find(&self, name: &str) -> Option<usize> {
        let (function, number) = name.rsplit_once('#')?;
        let twins = self.by_name.get(function)?.iter();
        let mut sites = twins.flat_map(|it| self.all[*it].sites.clone());
        sites.nth(number.parse::<usize>().ok()?.checked_sub(1)?)
    }
}
