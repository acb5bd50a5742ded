//! Decides whether the disk model can leave given files after a sequence of operations.

use crate::{programs::program, simulation::Node};
use squall_effect::{DiskAccess, DiskChange, Errno, Probability};
use squall_history::{SeededStream, stream};
use squall_machine::{
    DiskGuarantees, FileContents, FileImage, Machine, MachineConfig, ObservationLog,
};
use squall_supervisor::Program;
use std::{collections::BTreeMap, sync::Arc, time::Duration};

pub const POSIX: DiskGuarantees = DiskGuarantees {
    atomic_sectors: false,
    journaled_names: false,
};
pub const EXT4: DiskGuarantees = DiskGuarantees {
    atomic_sectors: true,
    journaled_names: true,
};

/// The contents of files, by path. The path of a directory ends in a slash.
pub type Files = BTreeMap<String, Vec<u8>>;

/// Returns the program that applies `operations`, which semicolons separate. The first one writes
/// the byte `A`, the second `B`, and so on.
pub fn applying(operations: &str) -> Program {
    let mut program = program("durability", "apply");
    program
        .args
        .extend(operations.split("; ").map(String::from));
    program
}

/// Describes files by their runs of equal bytes, as in `log=A*64,0*100`.
pub fn describe(files: &Files) -> String {
    let describe_run = |run: &[u8]| format!("{}*{}", run[0].max(b'0') as char, run.len());
    let describe_file = |(path, bytes): (&String, &Vec<u8>)| {
        let runs = Vec::from_iter(bytes.chunk_by(|a, b| a == b).map(describe_run));
        format!("{path}={}", runs.join(","))
    };
    Vec::from_iter(files.iter().map(describe_file)).join(" ")
}

/// The inverse of [`describe`].
pub fn parse(text: &str) -> Files {
    let parse_run = |run: &str| {
        let byte = Some(run.as_bytes()[0]).filter(|byte| *byte != b'0');
        vec![byte.unwrap_or(0); run[2..].parse().unwrap()]
    };
    let parse_file = |file: &str| {
        let (path, runs) = file.split_once('=').unwrap();
        let bytes = runs.split_terminator(',').flat_map(parse_run);
        (path.to_string(), bytes.collect())
    };
    text.split_whitespace().map(parse_file).collect()
}

pub fn files_of(images: Vec<FileImage>) -> Files {
    let mut files = Files::new();
    for image in images {
        let bytes = match image.contents {
            FileContents::Data(mut bytes, len) => {
                bytes.extend_from_slice(&vec![0; len as usize - bytes.len()]);
                bytes
            }
            FileContents::HardLink(first) => files[&first].clone(),
            _ => Vec::new(),
        };
        files.insert(image.path, bytes);
    }
    files
}

/// Applies `operations` under the supervisor, kills the program, and calls `inspect` with its node.
pub fn after<T: Send + 'static>(
    operations: &str,
    guarantees: DiskGuarantees,
    inspect: impl FnOnce(&Node) -> T + Send + 'static,
) -> T {
    observe(1, operations, guarantees, inspect).0
}

/// Like [`after`], for any seed. Also returns the program's output.
pub fn observe<T: Send + 'static>(
    seed: u64,
    operations: &str,
    guarantees: DiskGuarantees,
    inspect: impl FnOnce(&Node) -> T + Send + 'static,
) -> (T, Vec<String>) {
    let (mut program, mut config) = (applying(operations), MachineConfig::minimal(seed));
    program.disk = guarantees;
    // Timestamps must not advance faster than in a native run.
    config.disk.sync_min = Duration::from_micros(10);
    config.disk.sync_max = config.disk.sync_min;
    let control = |machine: Arc<Machine>| async move {
        let node = Node::new(&machine, 1);
        let (mut running, mut lines) = (node.start(program), Vec::new());
        let fail = |access, denominator| {
            let (on, errno, numerator) = (vec![access], Errno::Eio, 1);
            let rate = Probability {
                numerator,
                denominator,
            };
            machine.add_disk_fault(node.host, DiskChange::Errors { on, errno, rate });
        };
        loop {
            match running.line().await.as_str() {
                "ready" => break,
                "fail writes" => fail(DiskAccess::Sync, 1),
                "fail reads" => fail(DiskAccess::Read, 1),
                "fail some-reads" => fail(DiskAccess::Read, 2),
                "fail none" => machine.clear_disk_faults(node.host),
                line => lines.push(line.to_string()),
            }
        }
        node.sleep(Duration::from_millis(1)).await;
        node.machine.end_process(node.host, false);
        (inspect(&node), lines)
    };
    let result = Machine::run_watched(config, Arc::new(ObservationLog::default()), control);
    result
        .unwrap_or_else(|_| panic!("cannot simulate: {operations}"))
        .0
}

/// The choices of a power loss, in order, for each file and each number of alternatives.
#[derive(Clone, Default)]
struct Choices(BTreeMap<(u64, u64), Vec<u64>>);

/// Draws one of `count` alternatives. The first and the last stand for whole classes of results.
fn draw(rng: &mut SeededStream, count: u64) -> u64 {
    match rng.below(4) {
        0 | 1 if count > 8 => 0,
        2 if count > 8 => count - 1,
        _ => rng.below(count),
    }
}

impl Choices {
    /// Returns the result of these choices, and adds any that are missing.
    fn apply(&mut self, node: &Node, rng: &mut SeededStream) -> Files {
        let mut used = BTreeMap::<(u64, u64), usize>::new();
        let mut choose = |file, count| {
            let list = self.0.entry((file, count)).or_default();
            let used = used.entry((file, count)).or_default();
            if *used == list.len() {
                // Neighbouring sectors usually share their fate.
                let same = list.last().copied().filter(|_| rng.ratio(2, 3));
                list.push(same.unwrap_or_else(|| draw(rng, count)));
            }
            *used += 1;
            list[*used - 1]
        };
        let images = node.machine.files_after_power_loss(node.host, &mut choose);
        self.0.retain(|key, list| {
            list.truncate(used.get(key).copied().unwrap_or(0));
            !list.is_empty()
        });
        files_of(images)
    }

    /// Forgets all choices about one file, or changes a few in a row.
    fn mutate(&mut self, rng: &mut SeededStream) {
        let (file, count) = *rng.pick(&Vec::from_iter(self.0.keys().copied()));
        if rng.ratio(1, 3) {
            return self.0.retain(|(other, _), _| *other != file);
        }
        let list = self.0.get_mut(&(file, count)).unwrap();
        let start = rng.below(list.len() as u64) as usize;
        let end = list.len().min(start + *rng.pick(&[1, 1, 2, 8]));
        list[start..end].fill(draw(rng, count));
    }
}

/// Returns the results of `count` power losses.
pub fn sample(node: &Node, count: usize) -> Vec<Files> {
    let rng = &mut stream(0, "sample");
    Vec::from_iter((0..count).map(|_| Choices::default().apply(node, rng)))
}

/// Measures how much two results differ: first in names, then in lengths, and then in sectors.
fn distance(found: &Files, wanted: &Files) -> usize {
    let of_file = |(path, bytes): (&String, &Vec<u8>)| match wanted.get(path) {
        None => 10_000,
        Some(wanted) if wanted.len() != bytes.len() => 100,
        Some(wanted) => (bytes.chunks(512).zip(wanted.chunks(512)))
            .filter(|(a, b)| a != b)
            .count(),
    };
    let missing = wanted.keys().filter(|path| !found.contains_key(*path));
    found.iter().map(of_file).sum::<usize>() + 10_000 * missing.count()
}

/// Searches for choices with which a power loss leaves exactly `wanted`, by climbing from up to
/// `starts` random points. If it finds none, it returns the closest result.
pub fn search(node: &Node, wanted: &Files, starts: usize) -> Result<(), Files> {
    let (rng, mut closest) = (&mut stream(0, "search"), (usize::MAX, Files::new()));
    for _ in 0..starts {
        let (mut best, mut least) = (Choices::default(), usize::MAX);
        for step in 0..500 {
            let mut choices = best.clone();
            if step > 0 {
                choices.mutate(rng);
            }
            let found = choices.apply(node, rng);
            let distance = distance(&found, wanted);
            if distance == 0 {
                return Ok(());
            }
            if distance <= least {
                (best, least) = (choices, distance);
            }
            if distance < closest.0 {
                closest = (distance, found);
            }
        }
    }
    Err(closest.1)
}
