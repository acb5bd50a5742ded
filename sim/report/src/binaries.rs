//! The parts of reports that a history lacks: the system's name, and the details of unmodified
//! binaries.

use crate::{
    hints::Hints,
    names::NodeNames,
    plain::{flat, log_line, one_line},
};
use squall_history::{DependencyKind, NodeId, Party, SimTime, stacks::StackDump};
use squall_wire::TraceEvent;
use std::{collections::BTreeMap, sync::Mutex};

/// The number of lines that [`BinaryDetails::last_output`] shows for each node.
const LAST_LINES: usize = 3;
/// The maximum length of each of those lines, in characters.
const LINE_MAX: usize = 200;

/// The information about a run of unmodified binaries that is not in its history. The default value
/// is empty, and adds nothing to a report.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct BinaryDetails {
    /// The inputs of the run besides its plan, such as the hashes of the binaries.
    pub environment: BTreeMap<String, String>,
    /// The lines that the nodes wrote to standard output and standard error, in order of time.
    pub output: Vec<TraceEvent>,
    /// Each role of the system file with its nodes.
    pub roles: Vec<(String, Vec<NodeId>)>,
    /// The stacks of the programs that crashed or were stuck.
    pub stacks: Vec<StackDump>,
    /// The name of the system, and that of its system file.
    pub(crate) system: Option<(String, Option<String>)>,
    /// The additions to the story, except for the names, which follow from `roles`.
    pub(crate) hints: Hints,
    /// If true, the text report omits hashes, counts of events, idle threads and idle checkers.
    pub is_brief: bool,
}

/// The systems that a user's harness has defined in this program.
static OWN_SYSTEMS: Mutex<Vec<&str>> = Mutex::new(Vec::new());

/// Records that `system` is the user's own, so that reports do not call it built-in.
pub fn declare_own_system(system: &'static str) {
    OWN_SYSTEMS.lock().expect("never poisoned").push(system);
}

/// Returns the words that follow "on" in a headline, such as `the built-in kv` or `store`. `system` is
/// the name of the pack, and `system_file` is the `name` in the system file, if there is one.
pub fn system_label(system: &str, system_file: Option<&str>) -> String {
    let is_own = OWN_SYSTEMS
        .lock()
        .expect("never poisoned")
        .contains(&system);
    match system_file {
        Some(name) => flat(name),
        None if is_own => flat(system),
        None => format!("the built-in {}", flat(system)),
    }
}

impl BinaryDetails {
    /// Makes reports name this system. See [`system_label`].
    pub fn set_system(&mut self, system: &str, system_file: Option<&str>) {
        self.system = Some((system.to_string(), system_file.map(str::to_string)));
    }

    /// Makes the text report list each parameter's name, value and default.
    pub fn set_params(&mut self, params: &[[&str; 3]]) {
        let describe =
            |[name, value, default]: &[&str; 3]| format!("{name}={value} (default {default})");
        self.hints.varied = params.iter().map(describe).collect();
    }

    /// Returns the end of a headline, such as ` on store`. It is empty if the system is not known.
    pub(crate) fn on_system(&self) -> String {
        let label = |(system, file): &(String, Option<String>)| {
            format!(" on {}", system_label(system, file.as_deref()))
        };
        self.system.as_ref().map(label).unwrap_or_default()
    }

    /// Returns the value of the JSON key `system`: the name of the system file, or else of the pack.
    pub(crate) fn system_name(&self) -> Option<&str> {
        let (system, file) = self.system.as_ref()?;
        Some(file.as_ref().unwrap_or(system))
    }

    pub(crate) fn names(&self) -> NodeNames {
        NodeNames::of(&self.roles)
    }

    pub(crate) fn hints(&self) -> Hints {
        Hints {
            names: self.names(),
            ..self.hints.clone()
        }
    }

    /// Lists the roles, as in `n1 db; n2 web-1, n3 web-2`. Returns `None` if there are none.
    pub(crate) fn role_list(&self) -> Option<String> {
        let names = self.names();
        let describe = |(role, nodes): &(String, Vec<NodeId>)| {
            if !names.is_empty() {
                let named = nodes.iter().map(|it| format!("{it} {}", names.name(it)));
                return Vec::from_iter(named).join(", ");
            }
            let nodes: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
            format!("{} {}", nodes.join(", "), flat(role))
        };
        let roles: Vec<String> = self.roles.iter().map(describe).collect();
        (!roles.is_empty()).then(|| roles.join("; "))
    }

    /// Lists the last lines that each node wrote up to the time `at`. Returns `None` if there are
    /// none.
    pub(crate) fn last_output(&self, at: SimTime) -> Option<String> {
        let mut nodes: BTreeMap<NodeId, Vec<&TraceEvent>> = BTreeMap::new();
        for line in self.output.iter().filter(|line| line.at <= at) {
            if let Party::Node(node) = line.from {
                nodes.entry(node).or_default().push(line);
            }
        }
        let (mut text, names) = (String::new(), self.names());
        for (node, lines) in nodes {
            let node = names.name(node);
            for line in &lines[lines.len().saturating_sub(LAST_LINES)..] {
                let (at, line) = (line.at, one_line(&log_line(&line.text), LINE_MAX));
                text += &format!("  {node} {:>12}| {line}\n", at.to_string());
            }
        }
        (!text.is_empty()).then(|| format!("The last output of each node before {at}:\n{text}"))
    }

    /// Returns the role of `party`, if it is a node that has one.
    pub(crate) fn role_of(&self, party: Party) -> Option<&str> {
        let has = |nodes: &[NodeId]| nodes.iter().any(|node| Party::Node(*node) == party);
        let found = self.roles.iter().find(|(_, nodes)| has(nodes));
        found.map(|(role, _)| role.as_str())
    }
}

/// Returns a line for each entry of `environment` that identifies an executable.
pub(crate) fn executable_lines(environment: &BTreeMap<String, String>) -> String {
    let executables = environment
        .iter()
        .filter(|(key, _)| DependencyKind::of_key(key) == DependencyKind::Executable);
    executables
        .map(|(key, value)| format!("{:<11} {}\n", flat(key), flat(value)))
        .collect()
}
