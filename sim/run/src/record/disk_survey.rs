//! Collects information from the nodes' disks when a run ends.

use squall_history::{LostOperation, NodeId};
use squall_machine::{FileImage, FileView, Machine, Volume};
use std::sync::{Mutex, MutexGuard};

/// The files of one node.
#[derive(Debug)]
#[non_exhaustive]
pub struct NodeFiles {
    /// The node.
    pub node: NodeId,
    /// True if the node has a process.
    pub is_running: bool,
    /// The files on its disk.
    pub disk: Vec<FileImage>,
    /// The files that it has in memory, such as those in `/tmp`.
    pub memory: Vec<FileImage>,
}

/// Receives the file operations that a run lost and, on request, the files with which it ended.
#[derive(Default)]
pub struct DiskSurvey {
    view: Option<FileView>,
    lost: Mutex<Vec<LostOperation>>,
    files: Mutex<Vec<NodeFiles>>,
}

impl DiskSurvey {
    /// Returns a survey that also copies the nodes' files.
    pub fn with_files(view: FileView) -> DiskSurvey {
        DiskSurvey {
            view: Some(view),
            ..DiskSurvey::default()
        }
    }

    /// Returns the file operations that power losses undid.
    pub fn lost_operations(&self) -> Vec<LostOperation> {
        lock(&self.lost).clone()
    }

    /// Takes the files of every node that was started.
    pub fn take_files(&self) -> Vec<NodeFiles> {
        std::mem::take(&mut lock(&self.files))
    }

    pub(crate) fn restore(&self, lost: Vec<LostOperation>) {
        *lock(&self.lost) = lost;
    }

    pub(crate) fn collect(&self, machine: &Machine, nodes: &[NodeId]) {
        let lost = nodes
            .iter()
            .flat_map(|id| machine.take_lost_operations(*id));
        *lock(&self.lost) = lost.collect();
        let Some(view) = self.view else { return };
        let copy = |&node: &NodeId| {
            let host = machine.node(node);
            NodeFiles {
                node,
                is_running: machine.is_running(host),
                disk: machine.copy_files(host, Volume::Disk, view),
                memory: machine.copy_files(host, Volume::Memory, view),
            }
        };
        *lock(&self.files) = nodes.iter().map(copy).collect();
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("this mutex is never poisoned")
}
