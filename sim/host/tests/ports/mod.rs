//! Runs the `Env` conformance suite on `HostEnv`. `sim/env/tests/real.rs` and
//! `sim/tests/tests/machine` run it on the other implementations.

mod linux;

use crate::support::{node_host, on_machine, on_node, result_of};
use squall_env::conformance::{self, NetFixture};
use squall_host::ports::{HostDisk, HostEnv, HostNet};

macro_rules! socket_tests {
    ($($case:ident),*) => {$(
        #[test]
        fn $case() {
            on_machine(7, |machine| async move {
                let host = node_host(&machine, 1);
                let (addr, closed) = (machine.addr(host, 80), machine.addr(host, 81));
                let bed = NetFixture { net: HostNet, addr, closed };
                result_of(&machine, 1, move || conformance::$case::<HostEnv>(bed)).await
            });
        }
    )*};
}

socket_tests!(
    connect_is_refused_where_nothing_listens,
    an_address_is_listened_on_once,
    bytes_arrive_in_order_and_a_half_close_ends_one_way,
    a_closed_peer_is_seen,
    a_peer_gone_with_unread_data_resets,
    back_pressure_holds_a_writer
);

#[test]
fn timers_and_files_conform_to_env() {
    on_node(|| async {
        conformance::timers_end_in_order_and_never_early::<HostEnv>().await;
        conformance::timeout_cancels_slow_future::<HostEnv>().await;
        conformance::files_read_what_was_written::<HostEnv>(HostDisk::current()).await;
        conformance::directory_operations_are_listed::<HostEnv>(HostDisk::current()).await;
    });
}
