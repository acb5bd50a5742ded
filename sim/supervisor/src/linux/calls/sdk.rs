//! The private system calls of the library that the Antithesis SDKs load.

use super::handler::{Handler, IntoHandler};
use crate::{
    linux::{
        abi::{Ptr, Text},
        kernel::{Kernel, Nesting, Reply},
        sys::sdk_code::{MESSAGE_CALL, MODULE_CALL, RANDOM_CALL},
    },
    program::{ProcessEvent, SDK_MESSAGE_MAX},
};

/// Returns the name and the handler of the private call `number`.
pub(super) fn find(number: u64) -> Option<(&'static str, Handler)> {
    Some(match number {
        MESSAGE_CALL => ("fuzz_json_data", send_message.into_handler()),
        RANDOM_CALL => ("fuzz_get_random", random.into_handler()),
        MODULE_CALL => ("init_coverage_module", add_module.into_handler()),
        _ => return None,
    })
}

fn send_message(k: &mut Kernel, text: Ptr<u8>, len: u64) -> Reply {
    // An unreadable message is reported as an empty one, which is malformed.
    let len = (len as usize).min(SDK_MESSAGE_MAX + 1);
    let mut bytes = k.memory().read(text, len).unwrap_or_default();
    complete_object(k, text, &mut bytes);
    let event = if bytes.len() > SDK_MESSAGE_MAX {
        ProcessEvent::SdkMessageTooLong
    } else {
        ProcessEvent::SdkMessage(bytes.strip_suffix(b"\n").unwrap_or(&bytes))
    };
    k.report_message(k.pid(), event);
    Ok(0)
}

/// Reads the rest of a C string whose length was counted in UTF-16 units, as by the .NET SDK.
fn complete_object(k: &Kernel, text: Ptr<u8>, bytes: &mut Vec<u8>) {
    let mut nesting = Nesting::default();
    nesting.feed(bytes);
    // One unit takes at most 3 bytes.
    if nesting.is_open()
        && let Ok(whole) = k.memory().read_string(text.cast(), 3 * bytes.len() + 1)
        && str::from_utf8(&whole).is_ok_and(|it| it.encode_utf16().count() == bytes.len())
    {
        *bytes = whole;
    }
}

fn random(k: &mut Kernel) -> Reply {
    Ok(k.entropy.bits() as i64)
}

fn add_module(k: &mut Kernel, edges: u64, name: Text, base: u64) -> Reply {
    let name = k.memory().read_string(name, libc::PATH_MAX as usize);
    let name = String::from_utf8_lossy(name.as_deref().unwrap_or_default());
    k.own_process()
        .edge_names
        .add_module(base..=base.saturating_add(edges), &name);
    Ok(0)
}
