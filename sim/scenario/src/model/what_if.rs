//! The `what_if` section, with which an experiment changes the effect of a plan's power losses.

use super::call_filter::PathPattern;
use crate::{language::arguments, values::UniqueList};

arguments! {
    /// The `what_if` section as it is written.
    pub(crate) struct WhatIfSection, "`what_if`" {
        /// patterns of the files whose contents survive every power loss
        contents: Option<UniqueList<PathPattern>>,
        /// patterns of the paths whose creation, renaming and removal survive every power loss
        names: Option<UniqueList<PathPattern>>,
        /// whether all disks follow the ext4 model
        ext4: bool = false,
    }
}

fn texts(list: &Option<UniqueList<PathPattern>>) -> Vec<String> {
    let all = list.iter().flat_map(|list| &list.0);
    all.map(|text| text.0.clone()).collect()
}

/// The ways in which the disks of a plan are safer than those of its system.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WhatIf {
    /// Patterns of the files whose contents survive every power loss.
    pub contents: Vec<String>,
    /// Patterns of the paths whose creation, renaming and removal survive every power loss.
    pub names: Vec<String>,
    /// If true, all disks follow the ext4 model.
    pub ext4: bool,
}

impl WhatIf {
    pub(super) fn read(section: Option<WhatIfSection>) -> WhatIf {
        section.map_or_else(WhatIf::default, |section| WhatIf {
            contents: texts(&section.contents),
            names: texts(&section.names),
            ext4: section.ext4,
        })
    }

    pub(super) fn section(&self) -> Option<WhatIfSection> {
        let list = |all: &[String]| {
            (!all.is_empty()).then(|| UniqueList(all.iter().cloned().map(PathPattern).collect()))
        };
        (*self != WhatIf::default()).then(|| WhatIfSection {
            contents: list(&self.contents),
            names: list(&self.names),
            ext4: self.ext4,
        })
    }
}
