//! The `client` section, which names a client program, and the checks that tie the client's
//! sections to `protocol`.

use super::template::Template;
use super::{
    protocols::{ClientProtocol, ProtocolName},
    values::{HostPath, List, Map, MountPoint, VariableName},
    workloads::Implemented,
};
use squall_generic::WorkloadSpec;
use squall_scenario::language::{Check, arguments};

arguments! {
    /// The program that performs the operations of one client.
    pub struct ClientProgram, "`client`" {
        /// the program or script: a name to search for in `PATH`, or a path with a `/`, relative to
        /// this file
        binary: HostPath,
        /// the image in which the program runs
        image: Option<HostPath>,
        /// the workloads that the program implements, each optionally with its operations
        workloads: List<Implemented>,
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

/// Reports a section that `protocol` needs but the file lacks, or one that it does not use.
pub(super) fn check_sections(protocol: &ClientProtocol, check: &mut Check<'_>) {
    let setting = match **protocol {
        ProtocolName::None => "without a `protocol`".to_string(),
        _ => format!("with `protocol: {}`", protocol.name()),
    };
    let is_store = protocol.store.is_some();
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
            let message = format!("`{key}` has no effect {setting}");
            check.error(key, message).help =
                Some(format!("remove it, or write `protocol: {needed_by}`"));
        }
    }
    let is_generic = is_store || ["json-lines", "http"].contains(&protocol);
    if !is_generic && check.is_given("workload_options") {
        let message = format!("`workload_options` has no effect {setting}");
        check.error("workload_options", message).help = Some("remove it".to_string());
    }
    if !is_native && check.is_given("extensions") {
        let message = format!("`extensions` has no effect {setting}");
        check.error("extensions", message).help = Some("remove it".to_string());
    }
}
