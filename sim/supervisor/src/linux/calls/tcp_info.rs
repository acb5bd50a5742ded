//! The value of the socket option `TCP_INFO`.

use crate::linux::abi::pack;
use squall_machine::{RTO_MIN, TcpInfo, TcpState};
use std::time::Duration;

/// Returns a `tcp_info` structure. The fields for what the network does not model are zero.
pub(super) fn encode(info: &TcpInfo, round_trip: Duration) -> Vec<u8> {
    let first_rto = (2 * round_trip).max(RTO_MIN);
    let rto = info.backoff.unwrap_or(first_rto);
    let retransmits = (rto.as_nanos() / first_rto.as_nanos()).max(1).ilog2() as u8;
    // A listener reports the length and the limit of its queue instead.
    let (unacked, sacked) = match info.state {
        TcpState::Listen => (info.receive_queue, info.options.backlog - 1),
        _ => (info.send_queue.div_ceil(info.max_segment), 0),
    };
    let (segment, idle) = (info.max_segment as u32, info.idle.as_millis() as u32);
    pack!(libc::tcp_info {
        tcpi_state: info.state as u8,
        tcpi_retransmits: retransmits,
        tcpi_backoff: retransmits,
        tcpi_rto: rto.as_micros() as u32,
        tcpi_snd_mss: segment,
        tcpi_rcv_mss: segment,
        tcpi_advmss: segment,
        tcpi_unacked: unacked as u32,
        tcpi_sacked: sacked as u32,
        tcpi_last_data_recv: idle,
        tcpi_last_ack_recv: idle,
        tcpi_rtt: round_trip.as_micros() as u32,
        tcpi_snd_cwnd: info.options.send_buffer.div_ceil(info.max_segment) as u32,
        tcpi_rcv_space: info.options.receive_buffer as u32,
    })
    .0
}
