//! Copies of a host's files, for inspection outside the simulation.

use super::{DiskState, FileAttributes, LossChooser, is_in_root_layer, tree::Node};
use squall_effect::PowerLoss;
use squall_history::SimTime;
use std::collections::BTreeMap;

/// The version of a host's files to copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FileView {
    /// The files as a program reads them.
    Current,
    /// The files after a power loss that undoes everything which is not durable.
    Durable,
}

/// A copy of a file, directory or link.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FileImage {
    /// The path from the root of the file system. That of a directory ends in a slash.
    pub path: String,
    /// The mode and the modification time, if a program has set them.
    pub attributes: Option<FileAttributes>,
    /// The kind of the entry, with its data or its target.
    pub contents: FileContents,
}

/// The contents of a [`FileImage`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FileContents {
    /// A directory, whose entries follow it.
    Directory,
    /// A file's data and its length. If the length is greater, the rest is zeros.
    Data(Vec<u8>, u64),
    /// A symbolic link with this target.
    SymbolicLink(String),
    /// Another name for the earlier file with this path.
    HardLink(String),
}

impl DiskState {
    /// Copies everything below the root, in the order of the paths.
    pub(crate) fn image(&self, view: FileView) -> Vec<FileImage> {
        let tree = match view {
            FileView::Current => &self.names.current,
            FileView::Durable => &self.names.durable,
        };
        let mut first_paths = BTreeMap::new();
        let copy = |(path, node): (String, Node)| {
            let first = first_paths.entry(node).or_insert_with(|| path.clone());
            let contents = match (node, self.link_targets.get(&node)) {
                (Node::Dir(_), _) => FileContents::Directory,
                (Node::File(_), Some(target)) => FileContents::SymbolicLink(target.clone()),
                (Node::File(_), None) if *first != path => FileContents::HardLink(first.clone()),
                (Node::File(inode), None) => self.contents(inode, view),
            };
            FileImage {
                path,
                attributes: self.attributes.get(&node).copied(),
                contents,
            }
        };
        let mut paths = tree.paths();
        paths.retain(|_, node| self.missing_len(*node).is_none());
        // Opening a directory is enough to adopt it.
        if !paths
            .iter()
            .any(|(path, node)| is_in_root_layer(path) && node.inode().is_some())
        {
            paths.retain(|path, _| !is_in_root_layer(path));
        }
        paths.into_iter().map(copy).collect()
    }

    /// Copies the files that a power loss at the time `now` would leave, if `chooser` made its choices.
    pub(crate) fn image_after_loss(
        &self,
        now: SimTime,
        chooser: LossChooser<'_>,
    ) -> Vec<FileImage> {
        let mut copy = DiskState {
            inodes: self.inodes.clone(),
            names: self.names.clone(),
            guarantees: self.guarantees,
            attributes: self.attributes.clone(),
            link_targets: self.link_targets.clone(),
            adopted: self.adopted.clone(),
            ..DiskState::new(
                self.profile.clone(),
                [self.rng.clone(), self.fault_rng.clone()],
            )
        };
        let mut loss = self.begin_loss(now, PowerLoss::Chance);
        loss.chooser = Some(chooser);
        let kept = copy.draw_surviving_names(&mut loss);
        copy.cut_power(loss, kept);
        copy.image(FileView::Current)
    }

    fn contents(&self, inode: u64, view: FileView) -> FileContents {
        let mut file = self.inodes[&inode].clone();
        if view == FileView::Durable {
            file.power_loss(&mut self.begin_loss(self.now, PowerLoss::Everything));
        }
        let len = file.len() as u64;
        FileContents::Data(file.into_data(), len)
    }
}
