//! The reruns that explain a failure. They never change a verdict.
//!
//! The two reducers use each other. `cause` removes needless work with the shrinker's candidates,
//! through its own `Oracle`, which accepts any one failing run and so leaves `persist` and `demand`
//! empty. `shrink` starts a costly plan from the result of `cause`, and calls `cause` to weaken the
//! remaining faults. Each has its own cache of runs and its own numbers of timing seeds.

pub(crate) mod cause;
pub mod explain;
pub(crate) mod reduce;
mod response;
pub mod shrink;
