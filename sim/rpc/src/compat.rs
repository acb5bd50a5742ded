//! Deprecated names from earlier releases.

use crate::{RejectionRules, stubs::Methods};
use tonic::Status;

#[deprecated(note = "renamed to `RejectionRules`")]
#[doc(hidden)]
pub use crate::RejectionRules as Refusals;

/// Aliases in `outcome`.
pub(crate) mod outcome {
    #[deprecated(note = "renamed to `RejectionRules`")]
    #[doc(hidden)]
    pub use crate::outcome::RejectionRules as Refusals;
}

/// Aliases in `stubs`.
pub(crate) mod stubs {
    #[deprecated(note = "renamed to `CallFuture`")]
    #[doc(hidden)]
    pub use crate::stubs::CallFuture as Calling;
    #[deprecated(note = "renamed to `UnaryFuture`")]
    #[doc(hidden)]
    pub use crate::stubs::UnaryFuture as Answer;
}

impl RejectionRules {
    #[deprecated(note = "renamed to `is_permanent`")]
    #[doc(hidden)]
    pub fn is_for_good(&self, status: &Status) -> bool {
        self.is_permanent(status)
    }
}

impl Methods {
    #[deprecated(note = "renamed to `with_guard`")]
    #[doc(hidden)]
    pub fn guarded(
        self,
        guard: impl Fn(&http::HeaderMap) -> Result<(), Status> + Send + Sync + 'static,
    ) -> Methods {
        self.with_guard(guard)
    }
}
