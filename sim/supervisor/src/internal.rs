//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub use crate::container::{Container, HostedVolume, User, VolumeKind, VolumeMount};
pub use crate::host::containers::{describe_file, locate_image, open_image};
pub use crate::host::withheld::{withheld_files, withhold};
pub use crate::layout::disk_dir;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub use crate::linux::prepare_stalls;
pub use crate::platform::check_platform;
pub use crate::secrets::{add_secret_texts, add_secret_variable, secrets_of};
pub use crate::traffic::{Exchange, Reply};
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
pub use crate::unavailable::prepare_stalls;

/// Makes each of these TCP ports of localhost lead to another host, for `program` and its commands.
pub fn forward_ports(program: &mut crate::Program, ports: Vec<(u16, std::net::SocketAddr)>) {
    program.forwarded_ports = ports;
}

/// Has each Go process that exits with 0 examined for deadlocks. It may still change files then.
pub fn find_deadlocks_at_exit(options: &mut crate::RunOptions) {
    options.finds_deadlocks = true;
}

/// Returns the root, the user and the volumes of `program`.
pub fn container(program: &crate::Program) -> &Container {
    &program.container
}

/// Like [`container`], for changing them.
pub fn container_mut(program: &mut crate::Program) -> &mut Container {
    &mut program.container
}
