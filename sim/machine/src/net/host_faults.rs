//! The network faults that concern a whole host, rather than one of its links.

/// A fault of a host's network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HostFault {
    /// The host rejects new connections with a reset.
    Refuse,
}

/// The active faults of one host. A fault that has started twice must also end twice.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct HostFaults(Vec<HostFault>);

impl HostFaults {
    pub(crate) fn has(&self, fault: HostFault) -> bool {
        self.0.contains(&fault)
    }

    pub(crate) fn start(&mut self, fault: HostFault) {
        self.0.push(fault);
    }

    pub(crate) fn end(&mut self, fault: HostFault) {
        let index = self.0.iter().position(|active| *active == fault);
        self.0
            .remove(index.expect("cannot end a fault that is not active"));
    }
}
