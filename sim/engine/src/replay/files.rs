//! Runs a plan to a given time, and writes the nodes' files to a directory.

use super::{
    error::ReplayError,
    file_tree::{WrittenTree, write_tree},
};
use crate::{
    Error, Systems,
    lab::{executor::Job, simulate},
};
use serde::{Deserialize, Serialize};
use squall_history::{NodeId, SimTime};
use squall_machine::{FileContents, FileView};
use squall_run::{DiskSurvey, NodeFiles, RunOptions};
use squall_scenario::Plan;
use std::{ffi::OsString, fs, io::ErrorKind, path::Path, sync::Arc, time::Duration};

/// The result of [`Replay::write_files`](super::Replay::write_files).
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct WrittenFiles {
    /// The time at which the files were copied.
    #[serde(rename = "at_ns")]
    pub at: SimTime,
    /// True if that time was chosen because it is the time of the violation.
    pub at_violation: bool,
    /// The nodes that had been started by then.
    pub nodes: Vec<WrittenNode>,
}

/// The files that were written for one node.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct WrittenNode {
    /// The node.
    pub node: NodeId,
    /// The node's role in its system file, if it has one.
    pub role: Option<String>,
    /// True if the node had a process.
    pub running: bool,
    /// The copy of its disk.
    pub disk: WrittenTree,
    /// The copy of its files in memory, if it had any.
    pub memory: Option<WrittenTree>,
}

/// The time at which files are copied.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) enum CopyAt {
    Time(SimTime),
    Violation(SimTime),
    End,
}

/// A job that runs a plan and writes the nodes' files.
#[derive(Serialize, Deserialize)]
pub(crate) struct FilesJob {
    pub(super) dir: OsString,
    pub(super) at: CopyAt,
    pub(super) only_durable: bool,
}

impl Job for FilesJob {
    const NAME: &'static str = "files";
    type Output = WrittenFiles;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<WrittenFiles, Error> {
        let survey = Arc::new(DiskSurvey::with_files(if self.only_durable {
            FileView::Durable
        } else {
            FileView::Current
        }));
        let mut options = RunOptions::default();
        options.disks = Some(survey.clone());
        options.until = match self.at {
            CopyAt::Time(at) => Some(at),
            // This includes everything that happens in the instant of the violation.
            CopyAt::Violation(at) => Some(at + Duration::from_nanos(1)),
            CopyAt::End => None,
        };
        let (run, _) = simulate::from_start(plan, systems.get(&plan.system)?, options)?;
        let end = SimTime(0) + run.sim;
        let at = match self.at {
            CopyAt::Time(requested) if requested > end => {
                return Err(ReplayError::AfterEnd { requested, end }.into());
            }
            CopyAt::Time(at) | CopyAt::Violation(at) => at.min(end),
            CopyAt::End => end,
        };
        let dir = Path::new(&self.dir);
        fs::create_dir_all(dir).map_err(Error::io(dir))?;
        let nodes = survey.take_files().into_iter();
        Ok(WrittenFiles {
            at,
            at_violation: matches!(self.at, CopyAt::Violation(_)),
            nodes: nodes
                .map(|files| write_node(dir, &files, plan))
                .collect::<Result<_, _>>()?,
        })
    }
}

fn write_node(dir: &Path, files: &NodeFiles, plan: &Plan) -> Result<WrittenNode, Error> {
    let node = files.node;
    let mut roles = plan.roles(plan.nodes()).into_iter();
    let role = roles.find(|group| group.nodes.contains(&node));
    let uses_memory = files
        .memory
        .iter()
        .any(|file| file.contents != FileContents::Directory);
    let memory = || write_tree(dir, format!("{node}.tmpfs"), &files.memory);
    Ok(WrittenNode {
        node,
        role: role.map(|group| group.role.name.clone()),
        running: files.is_running,
        disk: write_tree(dir, node.to_string(), &files.disk)?,
        memory: uses_memory.then(memory).transpose()?,
    })
}

/// Fails unless `dir` is an empty directory or does not exist.
pub(super) fn require_unused(dir: &Path) -> Result<(), Error> {
    let is_used = match fs::read_dir(dir) {
        Ok(mut entries) => entries.next().is_some(),
        Err(error) if error.kind() == ErrorKind::NotFound => dir.is_symlink(),
        Err(error) if error.kind() == ErrorKind::NotADirectory => true,
        Err(error) => return Err(Error::io(dir)(error)),
    };
    if is_used {
        Err(ReplayError::DirectoryInUse { path: dir.into() }.into())
    } else {
        Ok(())
    }
}
