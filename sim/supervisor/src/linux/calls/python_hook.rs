//! The requests of Squall's Python modules, which are calls of `access` on reserved paths.

use crate::{
    linux::kernel::{Kernel, NamedPlace, OnSignal, Reply, Wait},
    program::PYTHON_HOOK_DIR,
};
use futures_util::FutureExt;
use nix::errno::Errno;
use std::task::{Context, Poll};

/// The file that has the name of the selected test.
const SELECTION: &str = "selection";

/// Handles the request that `path` stands for. Returns `None` if it is an ordinary path.
pub(super) fn handle(k: &mut Kernel, path: &str) -> Option<Reply> {
    let request = path.strip_prefix(PYTHON_HOOK_DIR)?.strip_prefix('/');
    let request = request.filter(|_| k.commands.is_program_a_test)?;
    Some(match Vec::from_iter(request.splitn(5, '\t'))[..] {
        ["hooked"] => {
            k.use_named_places();
            k.set_own_slices(true);
            Ok(0)
        }
        ["place", origin, access, function, name] => {
            let access = access.split_at_checked(1);
            let is_wanted = k.pass_named_place(NamedPlace {
                name: name.to_string(),
                function: function.to_string(),
                is_library: origin == "library",
                access: access.map(|(kind, variable)| (identity(variable), kind == "w")),
            });
            is_wanted.then_some(0).ok_or(Errno::ENOENT.into())
        }
        ["slice"] => {
            k.end_own_slice();
            Ok(0)
        }
        ["no-slices"] => {
            k.set_own_slices(false);
            Ok(0)
        }
        [SELECTION] => await_selection(k),
        _ => return None,
    })
}

/// Returns the FNV-1a hash of the name of a variable or an attribute.
fn identity(name: &str) -> u64 {
    name.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
    })
}

/// Waits until the test is selected, and then creates the file with its name.
fn await_selection(k: &mut Kernel) -> Reply {
    if !k.call().has_waited {
        k.prepare_code()?;
    }
    let edges = k.new_edges();
    let selection = k.commands.test_selection.as_mut().ok_or(Errno::ENOENT)?;
    let Poll::Ready(name) = selection.poll_unpin(&mut Context::from_waker(edges.waker())) else {
        return Err(Wait::io(None, OnSignal::Defer).into());
    };
    k.commands.test_selection = None;
    k.fs.outside.add_hook_file(SELECTION, name);
    Ok(0)
}
