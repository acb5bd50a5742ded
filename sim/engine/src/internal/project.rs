//! The user's project, and the commands that take their defaults from it.

pub use crate::project::{
    enter_root,
    latest_failure::latest_failure,
    path,
    search::{IgnoredFile, UserProject, read as read_project_file},
    set_root,
    subject::Subject,
};
pub use crate::tools::bisect::{
    service::Service as BisectService,
    subject::{BisectSubject, bisect_subject},
};
pub use crate::tools::night::marking::{MarkRequest, mark_failure};
pub use crate::tools::record::failures::{first_error, is_known, known_failures};
