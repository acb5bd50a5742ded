//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub use crate::{
    error_level::{ErrorCount, ErrorLevel, ErrorSample},
    identity::{Identity, Subject},
    incident::{error_incident, identity_of, named_incident},
    notice::{ExitDetails, Notice, assertions, exit_details, incidents, stalls},
    view::{attach, attachment, exit_details_in, inherit},
};
