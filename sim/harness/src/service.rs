//! The nodes of a harness whose service runs in the simulator's process.

use crate::{leak::leak, node::Node};
use squall_history::{Event, EventKind, EventSubject};
use squall_host::named::{CodeSite, CodeSiteKind, code_sites};
use squall_run::{BoxFuture, Capabilities, Failpoint, NamedItem, NodeContext, Nodes, Profile};

/// Starts the service on a node. The future runs as long as the node's process.
pub(crate) type ServiceFn = dyn Fn(Node) -> BoxFuture<'static, Result<(), String>> + Send + Sync;

pub(crate) struct ServiceNodes {
    pub(crate) boot: Box<ServiceFn>,
    pub(crate) uses_env: bool,
    pub(crate) has_leaders: bool,
    pub(crate) sites: Sites,
}

/// The bugs, failpoints and events that the service's code declares.
#[derive(Default)]
pub(crate) struct Sites {
    bugs: Vec<NamedItem>,
    failpoints: &'static [Failpoint],
    events: Vec<Event>,
}

impl Sites {
    /// Collects the uses of `squall-host`'s macros in this program, and adds `bugs`.
    pub(crate) fn collect(bugs: &[NamedItem]) -> Sites {
        let (mut sites, mut failpoints) = (Sites::default(), Vec::new());
        for site in code_sites() {
            let (name, about) = (site.name, description(site));
            match site.kind {
                CodeSiteKind::Bug => sites.bugs.push(NamedItem { name, about }),
                CodeSiteKind::Failpoint => failpoints.push(Failpoint {
                    name,
                    about,
                    can_fail: true,
                    only_late: false,
                    only_moves: false,
                }),
                CodeSiteKind::Sometimes => {
                    let kind = Box::new(EventKind {
                        name,
                        subject: Some(EventSubject::Node),
                        about,
                    });
                    sites.events.push(Event::custom(Box::leak(kind)));
                }
            }
        }
        sites.bugs.extend(bugs);
        sites.failpoints = failpoints.leak();
        sites
    }
}

/// Returns the description that was given for the source location `place`, or `file:line` if none
/// was given.
fn description(place: CodeSite) -> &'static str {
    if place.about.is_empty() {
        leak(&format!("{}:{}", place.file, place.line))
    } else {
        place.about
    }
}

impl Nodes for ServiceNodes {
    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        let task = (self.boot)(Node::new(node));
        if self.uses_env {
            task
        } else {
            Box::pin(async move { squall_host::run(task).await? })
        }
    }

    fn profile(&self) -> Profile {
        let capabilities = Capabilities {
            leaders: self.has_leaders,
            durable: true,
            retries: true,
            ..Capabilities::NOTHING
        };
        Profile::new(capabilities, None)
    }

    fn bugs(&self) -> Vec<NamedItem> {
        self.sites.bugs.clone()
    }

    fn failpoints(&self) -> &'static [Failpoint] {
        self.sites.failpoints
    }

    fn reported_events(&self) -> Vec<Event> {
        self.sites.events.clone()
    }
}
