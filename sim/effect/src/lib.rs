//! The primitive changes that a run can make to a simulated machine.
//!
//! `squall-scenario` compiles every fault to [`Effect`]s, and `squall-run` applies them to the
//! machine's links, clocks, disks and processes. [`budget`] limits how much data they may destroy.
//!
//! The crate is pure, and depends on neither scenarios nor the machine.
//!
//! The `Display` output of [`Admin`], [`Signal`], [`FailpointAction`] and the `*Change` types is
//! recorded in histories, so rewording it changes digests.

mod admin;
pub mod budget;
mod clock;
mod disk;
mod effect;
mod exemption;
mod http2;
mod link;
mod message_rule;
mod names;
mod order;
mod preemption;
mod process;
mod time;

pub use admin::{Admin, AdminError};
pub use clock::ClockChange;
pub use disk::{Damage, DiskAccess, DiskChange, Errno};
pub use effect::{Degradation, Effect};
pub use exemption::Exemption;
pub use http2::Http2Change;
pub use link::{LinkChange, Probability};
pub use message_rule::{MessageAction, MessageRule};
pub use names::{DnsChange, DnsError, NewAddress};
pub use order::Order;
pub use preemption::{Preemption, StallPoint};
pub use process::{ArmedFailpoint, FailpointAction, Signal};
pub use squall_history::{Link, Party, PowerLoss};
pub use time::{Span, format_duration};
