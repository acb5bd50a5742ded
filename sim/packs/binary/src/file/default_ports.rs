//! Warns about a system file that relies on ports which are meant for another protocol.

use super::{NodeKind, SystemFile};
use squall_collections::DynSort;

/// Returns a warning if a node's program, or its clients, get a port that the file does not state.
pub fn default_port_warning(file: &SystemFile) -> Option<String> {
    let document = &file.document;
    if document.protocol.is_native() {
        return None;
    }
    let relies_on = |kind: &NodeKind, port: &str| {
        let placeholder = format!("{port}_port");
        let in_peers = kind.peers.each.uses(&placeholder)
            && ["peers", "other_peers"]
                .iter()
                .any(|it| kind.uses(it, false));
        let is_contacted = port == "client" && kind.serves_clients && document.has_protocol();
        !kind.ports.gives(port) && (is_contacted || in_peers || kind.uses(&placeholder, false))
    };
    let kinds = document.kinds();
    let used = kinds.iter().flat_map(|kind| {
        let ports = kind.ports.iter();
        ports.filter(move |(port, _)| relies_on(kind, port))
    });
    let mut ports = Vec::from_iter(used.map(|(port, number)| format!("{port}: {number}")));
    ports.dyn_sort();
    ports.dedup();
    (!ports.is_empty()).then(|| {
        format!(
            "the system file `{}` relies on the default ports, which are those of another \
             protocol. State the ports of your service, as in `ports: {{ {} }}`",
            document.name.0,
            ports.join(", ")
        )
    })
}
