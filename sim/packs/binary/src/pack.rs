//! The pack of a system file.

use crate::{
    clients::protocol::GenericTransport,
    error::Error,
    file::SystemFile,
    inputs::{Inputs, build},
    nodes::{BinaryNodes, programs::Overrides},
};
use squall_generic::Generic;
use squall_run::{AsSystem, Pack, System};
use std::sync::Arc;

/// A [`Pack`] whose nodes are the binaries of a system file.
///
/// It has the name of the built-in system with the same client protocol, and takes that system's
/// place.
pub struct BinaryPack {
    system: System,
    nodes: Arc<BinaryNodes>,
    /// The reason why the client program cannot run, if it cannot.
    client_problem: Option<String>,
    file: SystemFile,
}

impl BinaryPack {
    /// Creates the pack, and looks for its binaries. It can parse and plan scenarios even if they
    /// are missing: call [`check_runnable`](Self::check_runnable) before running one.
    ///
    /// This leaks the pack's description and event names, because [`Pack`] needs them to be
    /// `'static`.
    ///
    /// # Panics
    /// If [`SystemFile::check_has_clients`] fails.
    pub fn new(file: SystemFile, overrides: &Overrides) -> BinaryPack {
        if let Err(error) = file.check_has_clients() {
            panic!("{error}");
        }
        let document = &file.document;
        let about = document.about.as_ref().map_or_else(
            || format!("the binaries of the system file `{}`", document.name.0),
            |about| about.0.clone(),
        );
        let (protocol, suite) = (document.protocol.registered(), document.protocol.suite());
        let name = protocol.map_or(Generic.name(), |protocol| protocol.name());
        let mut nodes = BinaryNodes::with_protocol(file.clone(), overrides, name, protocol);
        let mut client_problem = None;
        let transport = match protocol {
            Some(protocol) => protocol.transport(document.kinds()[0].ports.of_protocol()),
            None => {
                let transport = GenericTransport::new(&file);
                transport.restrict(&mut nodes.limits);
                client_problem = transport.problem();
                Arc::new(transport)
            }
        };
        let nodes = Arc::new(nodes);
        let system = System::new(name, &about, nodes.clone(), suite, transport);
        BinaryPack {
            system: system.with_host_inputs(Inputs::new(file.clone(), overrides)),
            file,
            nodes,
            client_problem,
        }
    }

    /// Checks that the binaries and mounted paths exist, that a test binary which `squall test` has
    /// built is up to date, and that this computer can supervise programs.
    ///
    /// # Errors
    /// Names the first thing that is missing, and the fix.
    pub fn check_runnable(&self) -> Result<(), Error> {
        self.nodes.check_runnable()?;
        build::require_current(&self.file).map_err(Error::Missing)?;
        let problem = self.client_problem.clone();
        problem.map_or(Ok(()), |problem| Err(Error::Missing(problem)))
    }
}

impl AsSystem for BinaryPack {
    fn as_system(&self) -> &System {
        &self.system
    }
}
