//! A service's guarantees across restarts and disk errors.

/// The `guarantees` of a system file.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Guarantees {
    /// Whether acknowledged writes survive a restart. A cache does not guarantee this.
    pub durable: bool,
    /// Whether a node resumes service after a disk error without a restart.
    pub recovers_from_disk_errors: bool,
    /// The nodes whose graceful restart drops no request.
    pub graceful_restarts: GracefulRestarts,
}

impl Default for Guarantees {
    fn default() -> Guarantees {
        Guarantees {
            durable: true,
            recovers_from_disk_errors: true,
            graceful_restarts: GracefulRestarts::None,
        }
    }
}

/// The nodes whose graceful restart drops no request.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum GracefulRestarts {
    /// No node.
    None,
    /// Every node.
    All,
    /// The nodes of the roles with these names.
    Roles(Vec<String>),
}

impl GracefulRestarts {
    /// Returns whether the guarantee covers a node with this role. `role` is `None` in a system
    /// without roles.
    pub fn covers(&self, role: Option<&str>) -> bool {
        match self {
            GracefulRestarts::None => false,
            GracefulRestarts::All => true,
            GracefulRestarts::Roles(names) => names.iter().any(|name| Some(&**name) == role),
        }
    }
}
