//! Effects: the history entries that record what faults changed, or tried to change, in the
//! simulation.

use crate::{ClientId, NodeId};
use serde::{Deserialize, Serialize};
use std::{fmt, net::Ipv4Addr};

/// A simulated host: either a node or a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Party {
    /// A member of the cluster.
    Node(NodeId),
    /// A client.
    Client(ClientId),
}

impl fmt::Display for Party {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Party::Node(id) => id.fmt(f),
            Party::Client(id) => id.fmt(f),
        }
    }
}

/// A directed network link, as (sender, receiver).
pub type Link = (Party, Party);

/// The identity of the fault that caused an effect.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FaultRef {
    /// The fault's id, which is unique within its plan.
    pub id: String,
    /// The fault's kind as written in scenarios, such as `partition`.
    pub kind: String,
}

impl FaultRef {
    /// The string that is used as both `id` and `kind` to record the heal, the moment at which all
    /// active faults end.
    pub const HEAL: &'static str = "heal";

    /// Returns the `FaultRef` that stands for the heal, the moment at which all faults end.
    pub fn heal() -> FaultRef {
        FaultRef {
            id: FaultRef::HEAL.to_string(),
            kind: FaultRef::HEAL.to_string(),
        }
    }

    /// Returns the fault's name in its scenario: the id that the author gave it, or else its kind.
    pub fn name(&self) -> &str {
        let number = self
            .id
            .strip_prefix(self.kind.as_str())
            .map(|rest| rest.strip_prefix('-').unwrap_or(rest));
        let planned = number.is_some_and(|n| n.bytes().all(|b| b.is_ascii_digit()));
        if planned {
            &self.kind
        } else {
            FaultRef::without_number(&self.id)
        }
    }

    /// Strips the occurrence number from an id, so that `cut-off-3` becomes `cut-off`.
    fn without_number(id: &str) -> &str {
        id.rsplit_once('-')
            .filter(|(_, n)| !n.is_empty() && n.bytes().all(|b| b.is_ascii_digit()))
            .map_or(id, |(name, _)| name)
    }

    /// Returns whether this stands for the heal (the end of all faults) rather than for a fault.
    pub fn is_heal(&self) -> bool {
        self.kind == FaultRef::HEAL
    }

    /// Creates a `FaultRef` from an id of the form `KIND-NUMBER`, taking the kind from the id. This
    /// is needed for old histories, which record a fault's id but not its kind.
    pub fn from_planned_id(id: &str) -> FaultRef {
        FaultRef {
            id: id.to_string(),
            kind: FaultRef::without_number(id).to_string(),
        }
    }
}

/// The result of trying to apply an effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EffectResult {
    /// The effect is now active.
    Started,
    /// The effect is no longer active.
    Stopped,
    /// The effect was applied once, and has no duration.
    Applied,
    /// The effect will be applied when a process reaches a failpoint.
    Armed,
    /// The failpoint was disarmed without being reached.
    NotHit,
    /// The effect had no suitable target.
    NoTarget,
    /// The effect was skipped, because it could have destroyed committed data.
    Spared,
    /// A request for the change was sent. This result does not say whether the request succeeded.
    Asked,
    /// The request to make the change was rejected.
    Refused,
    /// The request was accepted, but the change did not happen in time.
    TimedOut,
    /// The run has given up on the change. Its fault is then untested, whatever else that has done.
    Abandoned,
}

/// The way in which a power loss treats writes that have not been synced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PowerLoss {
    /// Each sector is independently and randomly kept, lost or torn.
    Chance,
    /// All unsynced data is lost.
    Everything,
    /// Every unsynced sector is torn, that is, only partly written.
    Torn,
}

/// A change that a fault makes to the simulation. Where a variant has a `how` field, that field
/// describes the change in the wording of scenario files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    /// Links drop all traffic.
    Cut {
        /// The affected links.
        links: Vec<Link>,
    },
    /// Links are degraded, for example by delay or loss.
    Shape {
        /// The affected links.
        links: Vec<Link>,
        /// A description of the degradation.
        how: String,
    },
    /// Open connections are reset.
    ResetConnections {
        /// The links whose connections are reset.
        links: Vec<Link>,
        /// The number of connections that were reset.
        count: u64,
    },
    /// The host refuses new connections.
    Refuse,
    /// The process is killed.
    Kill,
    /// The process receives a signal to shut down.
    Stop {
        /// The name of the signal.
        signal: String,
    },
    /// The host loses power.
    PowerLoss {
        /// The way in which writes that have not been synced are treated.
        unsynced: PowerLoss,
    },
    /// The process starts.
    Boot,
    /// The process is paused, as by `SIGSTOP`.
    Pause,
    /// An administrative request is sent to the cluster.
    Admin {
        /// A description of the request.
        ask: String,
        /// Details of the response, if it is more than a plain success.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        said: Option<String>,
    },
    /// The host's clocks are disturbed or restored.
    Clock {
        /// A description of the change.
        how: String,
    },
    /// One end of an HTTP/2 connection misbehaves.
    Http2 {
        /// A description of the misbehaviour.
        how: String,
        /// The number of affected connections or calls, if they were counted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        count: Option<u64>,
    },
    /// A failpoint (a named place in the code where a fault can be injected) is armed, hit or
    /// disarmed.
    Failpoint {
        /// The name of the failpoint.
        point: String,
        /// A description of what happens when a process reaches the failpoint.
        how: String,
        /// The number of times that the failpoint has been hit.
        hits: u32,
    },
    /// The clients send requests at a multiple of their normal rate.
    Load {
        /// The multiplier applied to the workloads' normal request rate. Zero makes clients idle.
        times: u32,
    },
    /// The disk misbehaves.
    Disk {
        /// A description of the misbehaviour.
        how: String,
    },
    /// Data on the disk is corrupted.
    Damage {
        /// A description of the corruption.
        how: String,
    },
    /// The host loses power, and its disk is replaced by an empty one.
    Wipe,
    /// A new node starts in order to join the cluster.
    Join,
    /// A member is to be removed from the cluster.
    Leave,
    /// The fault matched no target.
    Nothing,
    /// All faults have ended.
    Healed,
    /// An effect that has only a description: one that has no record of its own, or any effect in
    /// an old history format.
    Said {
        /// The effect's description.
        text: String,
    },
    /// The host gets another address.
    Address {
        /// The address that it has afterwards.
        ip: Ipv4Addr,
    },
    /// The responses to the host's DNS queries are degraded.
    Dns {
        /// A description of the degradation.
        how: String,
    },
}

/// A change that a fault made, or tried to make. Reports show effects, but checkers never see them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "crate::stored::effect::StoredEffect")]
pub struct Effect {
    /// The fault that caused the effect.
    pub fault: FaultRef,
    /// The target hosts. For an effect on network links, the hosts are listed in `change` instead.
    pub on: Vec<Party>,
    /// The change that was attempted.
    pub change: Change,
    /// The result of the attempt.
    pub result: EffectResult,
}

impl Effect {
    /// Returns whether `party` is a target of this effect, or the sender or receiver of an affected
    /// link.
    pub fn concerns(&self, party: Party) -> bool {
        let links = match &self.change {
            Change::Cut { links }
            | Change::Shape { links, .. }
            | Change::ResetConnections { links, .. } => &links[..],
            _ => &[],
        };
        self.on.contains(&party)
            || links
                .iter()
                .any(|(from, to)| *from == party || *to == party)
    }

    /// Returns whether this effect marks the end of an earlier effect, such as a partition or an
    /// armed failpoint.
    pub fn is_end(&self) -> bool {
        let stays_down = self.change == Change::Boot && self.result == EffectResult::NoTarget;
        stays_down || matches!(self.result, EffectResult::Stopped | EffectResult::NotHit)
    }

    /// Returns whether this effect starts a lasting change or arms a failpoint.
    pub fn is_start(&self) -> bool {
        matches!(self.result, EffectResult::Started | EffectResult::Armed)
    }

    /// Returns whether this effect is known to have changed nothing so far: it had no target, was
    /// skipped or rejected, or its failpoint has not been hit.
    pub fn had_no_effect(&self) -> bool {
        use EffectResult::{Abandoned, Armed, NoTarget, NotHit, Refused, Spared, TimedOut};
        matches!(
            self.result,
            Armed | NotHit | NoTarget | Spared | Refused | TimedOut | Abandoned
        )
    }

    /// Returns whether this effect started or applied a change.
    pub fn took_effect(&self) -> bool {
        matches!(self.result, EffectResult::Started | EffectResult::Applied)
    }
}

/// The maximum number of links listed in an effect's description.
const LINKS_SHOWN: usize = 12;

fn links_text(links: &[Link]) -> String {
    let shown: Vec<String> = links
        .iter()
        .take(LINKS_SHOWN)
        .map(|(from, to)| format!("{from}>{to}"))
        .collect();
    let more = links.len().saturating_sub(LINKS_SHOWN);
    if more > 0 {
        format!("{} and {more} more", shown.join(" "))
    } else {
        shown.join(" ")
    }
}

/// Describes the effect in one line, for reports and logs.
impl fmt::Display for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let targets = self
            .on
            .iter()
            .map(Party::to_string)
            .collect::<Vec<_>>()
            .join(" ");
        let stopped = self.result == EffectResult::Stopped;
        match &self.change {
            Change::Said { text } => return f.write_str(text),
            Change::Nothing if self.result == EffectResult::Spared => {
                return write!(
                    f,
                    "{}: skipped, a command had stopped the faults",
                    self.fault.kind
                );
            }
            Change::Nothing => {
                return write!(f, "{}: skipped, it matched no target", self.fault.kind);
            }
            Change::Healed => return f.write_str("all faults are healed"),
            Change::Cut { links } => write!(
                f,
                "{} {}",
                if stopped { "heal" } else { "cut" },
                links_text(links)
            )?,
            Change::Shape { links, how } => {
                write!(
                    f,
                    "{}{how} on {}",
                    if stopped { "ended: " } else { "" },
                    links_text(links)
                )?;
            }
            Change::ResetConnections { links, count } => {
                write!(f, "reset {count} connections on {}", links_text(links))?
            }
            Change::Refuse if stopped => write!(f, "{targets} accepts connections again")?,
            Change::Refuse => write!(f, "{targets} refuses new connections")?,
            Change::Address { ip } if self.took_effect() => {
                write!(f, "{targets} gets the address {ip}")?
            }
            Change::Address { ip } => return write!(f, "{targets} keeps the address {ip}"),
            Change::Kill => write!(f, "kill {targets}")?,
            Change::Stop { signal } => write!(f, "stop {targets} ({signal})")?,
            Change::PowerLoss {
                unsynced: PowerLoss::Chance,
            } => write!(f, "power loss on {targets}")?,
            Change::PowerLoss {
                unsynced: PowerLoss::Everything,
            } => write!(f, "power loss on {targets}, losing all unsynced data")?,
            Change::PowerLoss {
                unsynced: PowerLoss::Torn,
            } => write!(f, "power loss on {targets}, tearing all unsynced data")?,
            Change::Boot => write!(f, "boot {targets}")?,
            Change::Pause => write!(f, "{} {targets}", if stopped { "resume" } else { "pause" })?,
            Change::Admin {
                ask,
                said: response,
            } => {
                if !targets.is_empty() {
                    write!(f, "{targets}: ")?;
                }
                f.write_str(ask)?;
                match (self.result, response) {
                    (EffectResult::Applied, _) => f.write_str(": done")?,
                    (EffectResult::Abandoned, _) => f.write_str(": given up")?,
                    (EffectResult::TimedOut, _) => f.write_str(": timed out")?,
                    (EffectResult::Refused, Some(response)) => write!(f, ": rejected: {response}")?,
                    (_, Some(response)) => write!(f, " ({response})")?,
                    _ => {}
                }
                return Ok(());
            }
            Change::Clock { how } | Change::Damage { how } => write!(f, "{targets}: {how}")?,
            Change::Http2 { how, count } => {
                write!(
                    f,
                    "{targets} {}{how}",
                    if stopped { "no longer " } else { "" }
                )?;
                if let Some(count) = count {
                    write!(f, ": {count}")?;
                }
            }
            Change::Disk { how } | Change::Dns { how } => write!(
                f,
                "{targets}: {}{how}",
                if stopped { "ended: " } else { "" }
            )?,
            Change::Failpoint { point, how, hits } => match self.result {
                EffectResult::Armed => write!(f, "{targets}: failpoint {point} armed: {how}")?,
                EffectResult::Applied => write!(f, "{targets} hits failpoint {point}: {how}")?,
                _ => {
                    let times = if *hits == 1 {
                        "once".to_string()
                    } else {
                        format!("{hits} times")
                    };
                    return write!(
                        f,
                        "{targets}: failpoint {point} disarmed; it was hit {times}"
                    );
                }
            },
            Change::Load { .. } if stopped => f.write_str("client load returns to normal")?,
            Change::Load { times: 0 } => f.write_str("clients are idle")?,
            Change::Load { times } => write!(f, "client load is {times} times normal")?,
            Change::Wipe if self.result == EffectResult::Spared => {
                write!(f, "wipe the disk of {targets}")?
            }
            Change::Wipe => write!(f, "{targets} loses power and gets an empty disk")?,
            Change::Join => match self.result {
                EffectResult::NoTarget => return f.write_str("no more nodes can join in this run"),
                _ => write!(f, "{targets} starts as a new member")?,
            },
            Change::Leave => write!(f, "remove {targets} from the cluster")?,
        }
        match self.result {
            EffectResult::Spared => f.write_str(
                ": skipped to protect committed data, as too many other nodes are damaged",
            ),
            EffectResult::NoTarget => f.write_str(match self.change {
                Change::Kill | Change::Stop { .. } | Change::PowerLoss { .. } => " (it was down)",
                Change::Boot => " (it is no longer a member)",
                Change::Pause => " (not running)",
                Change::Damage { .. } => " (there is nothing to damage)",
                _ => " (no target)",
            }),
            _ => Ok(()),
        }
    }
}
