//! Collects the output of the nodes in a probe run, without changing it.

use crate::record::node_output::NodeOutput;
use squall_history::{NodeId, SimTime};
use squall_machine::{DeviceEvent, HostId, Tap, Wire};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

pub(crate) type Outputs = Arc<Mutex<BTreeMap<NodeId, NodeOutput>>>;

pub(crate) struct OutputTap {
    pub(crate) nodes: u32,
    pub(crate) outputs: Outputs,
}

impl Tap for OutputTap {
    fn wire(&self, _: Wire<'_>) {}

    fn device(&self, _: SimTime, _: HostId, _: DeviceEvent<'_>) {}

    fn log(&self, at: SimTime, host: HostId, level: &'static str, text: String) {
        if let (Ok(node), "stdout" | "stderr") = (host.node(self.nodes), level) {
            let mut outputs = self.outputs.lock().expect("this mutex is never poisoned");
            outputs.entry(node).or_default().push(at, level, &text);
        }
    }
}
