//! The `client` section, which names a client program, and the checks that tie the client's
//! sections to `protocol`.

use super::{
    protocols::ProtocolName,
    values::{HostPath, List, Map, MountPoint, VariableName},
};
use crate::template::Template;
use squall_generic::WorkloadSpec;
use squall_scenario::language::{Check, arguments, word_value};

arguments! {
    /// The program that performs the operations of one client.
    pub(crate) struct ClientProgram, "`client`" {
        /// the program or script: a name to search for in `PATH`, or a path with a `/`, relative to
        /// this file
        binary: HostPath,
        /// the workloads whose operations the program implements
        workloads: List<WorkloadName>,
        /// the program's arguments
        args: List<Template>,
        /// the program's environment variables. None are inherited
        env: Map<VariableName, Template>,
        /// further paths that the program can read, each with its path on the host, relative to
        /// this file
        mounts: Map<MountPoint, HostPath>,
    }
    check check
}

fn check(client: &ClientProgram, check: &mut Check<'_>) {
    if client.workloads.0.is_empty() {
        let names = Vec::from_iter(WorkloadSpec::all().map(|it| it.name)).join(", ");
        let message = "`client` must list at least one workload in `workloads`";
        check.error("workloads", message).help = Some(format!("choose from {names}"));
    }
}

/// The name of a generic workload.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct WorkloadName(pub(crate) &'static WorkloadSpec);

word_value!(
    WorkloadName,
    "a workload",
    Vec::from_iter(WorkloadSpec::all().map(|workload| (workload.name, WorkloadName(workload))))
);

/// Reports a section that `protocol` needs but the file lacks, or one that it does not use.
pub(super) fn check_sections(protocol: ProtocolName, check: &mut Check<'_>) {
    let (is_native, protocol) = (protocol.is_native(), protocol.name());
    for (key, needed_by, example) in [
        (
            "client",
            "json-lines",
            "client: { binary: ./client.py, workloads: [register] }",
        ),
        (
            "http",
            "http",
            "http: { register: { read: 'GET /kv/{key}', write: 'PUT /kv/{key}' } }",
        ),
    ] {
        if protocol == needed_by && !check.is_given(key) {
            let message = format!("`protocol: {protocol}` needs the key `{key}`");
            check.error("protocol", message).help = Some(format!("for example `{example}`"));
        } else if protocol != needed_by && check.is_given(key) {
            let message = format!("`{key}` has no effect with `protocol: {protocol}`");
            check.error(key, message).help =
                Some(format!("remove it, or write `protocol: {needed_by}`"));
        }
    }
    if !is_native && check.is_given("extensions") {
        let message = format!("`extensions` has no effect with `protocol: {protocol}`");
        check.error("extensions", message).help = Some("remove it".to_string());
    }
}
