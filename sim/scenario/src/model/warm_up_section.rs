//! The `warm_up` section as it is written.

use crate::{
    Decoder, Vocabulary,
    language::{Value, arguments, as_written},
    values::Number,
    workloads::Workload,
    yaml::Node,
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;

arguments! {
    /// The work that clients do before time 0.
    pub(crate) struct WarmUp, "`warm_up`" {
        /// the number of clients that start their program, and make one unrecorded read
        clients: Number<0, 200> = Number(0),
        /// the number of writes that c1 makes first, one after another. They are checked
        writes: Number<0, 100_000> = Number(0),
        /// the workload that supplies these operations, whatever its clients and its pace
        workload: Option<Load>,
    }
}

/// One item of `workloads`. Its schema is short, because only plans normally have it.
#[derive(Clone, Debug)]
pub(crate) struct Load(pub(crate) Box<dyn Workload>);

impl PartialEq for Load {
    fn eq(&self, other: &Load) -> bool {
        *self.0 == *other.0
    }
}

impl Value for Load {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Value::read(decoder, node).map(Load)
    }

    fn write(&self) -> Yaml {
        Value::write(&self.0)
    }

    fn form() -> String {
        <Box<dyn Workload>>::form()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "type": "object" })
    }
}
