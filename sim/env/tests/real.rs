//! Runs the conformance suite against kernel sockets and files.

use squall_env::{
    conformance::{self, NetFixture},
    real::{RealDisk, RealNet, TokioEnv},
};

/// Returns the fixture for a network test, and a socket that is bound to the fixture's `closed`
/// address but does not listen. Holding the socket keeps that port from being assigned to another
/// test.
fn fixture() -> (NetFixture<RealNet>, tokio::net::TcpSocket) {
    let addr = "127.0.0.1:0".parse().unwrap();
    let reserved = tokio::net::TcpSocket::new_v4().unwrap();
    reserved.bind(addr).unwrap();
    (
        NetFixture {
            net: RealNet,
            addr,
            closed: reserved.local_addr().unwrap(),
        },
        reserved,
    )
}

macro_rules! on_sockets {
    ($($case:ident),*) => {$(
        #[tokio::test]
        async fn $case() {
            let (fixture, _reserved) = fixture();
            conformance::$case::<TokioEnv>(fixture).await
        }
    )*};
}
on_sockets!(
    connect_is_refused_where_nothing_listens,
    an_address_is_listened_on_once,
    bytes_arrive_in_order_and_a_half_close_ends_one_way,
    a_closed_peer_is_seen,
    a_peer_gone_with_unread_data_resets,
    back_pressure_holds_a_writer
);

#[tokio::test]
async fn timers() {
    conformance::timers_end_in_order_and_never_early::<TokioEnv>().await;
    conformance::timeout_cancels_slow_future::<TokioEnv>().await;
}

#[tokio::test]
async fn files_and_directories() {
    let dir = tempfile::tempdir().unwrap();
    let disk = RealDisk::open(dir.path()).unwrap();
    conformance::files_read_what_was_written::<TokioEnv>(disk.clone()).await;
    conformance::directory_operations_are_listed::<TokioEnv>(disk).await;
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_user_timeout_reaches_the_kernel() {
    use squall_env::{Listener, Net};
    let listener = RealNet
        .listen("127.0.0.1:0".parse().unwrap())
        .await
        .unwrap();
    let stream = RealNet.connect(listener.local_addr()).await.unwrap();
    for timeout in [Some(std::time::Duration::from_secs(20)), None] {
        RealNet::set_user_timeout(&stream, timeout).unwrap();
        assert_eq!(
            socket2::SockRef::from(&stream).tcp_user_timeout().unwrap(),
            timeout
        );
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_mapping_is_unaffected_by_other_writers() {
    use squall_env::{Disk, File, OpenMode};
    let dir = tempfile::tempdir().unwrap();
    let disk = RealDisk::open(dir.path()).unwrap();
    std::fs::write(dir.path().join("file"), [7; 10_000]).unwrap();
    let mapped = disk
        .open("file", OpenMode::Existing)
        .await
        .unwrap()
        .map()
        .await
        .unwrap()
        .expect("a mapping");
    std::fs::write(dir.path().join("file"), "short").unwrap();
    mapped.release_pages();
    assert_eq!(mapped.bytes, [7; 10_000][..]);
    assert_eq!(disk.list("").await.unwrap(), ["file", "lock"]);
}
