//! Test cases that every implementation of [`Env`] must pass. They keep the simulated machine
//! consistent with kernel sockets and files.
//!
//! Run each case inside a task of the environment. A case panics if the environment behaves
//! differently.

use crate::{Disk, Env, File, Listener, Net, OpenMode, timeout};
use std::{io, net::SocketAddr, time::Duration};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The network and addresses that a network test case uses.
#[derive(Clone)]
pub struct NetFixture<N> {
    /// The network that both the client and the server of the test case use.
    pub net: N,
    /// An address that is free to listen on.
    pub addr: SocketAddr,
    /// An address of a running host where nothing listens.
    pub closed: SocketAddr,
}

async fn pair<N: Net>(fixture: &NetFixture<N>) -> (N::Stream, N::Stream, N::Listener) {
    let mut listener = fixture.net.listen(fixture.addr).await.expect("listen");
    let addr = listener.local_addr();
    let client = fixture.net.connect(addr).await.expect("connect");
    let (server, _) = listener.accept().await.expect("accept");
    (client, server, listener)
}

/// Checks that a connection to a port without a listener is refused promptly.
pub async fn connect_is_refused_where_nothing_listens<E: Env>(fixture: NetFixture<E::Net>) {
    let tried = timeout::<E, _>(Duration::from_secs(5), fixture.net.connect(fixture.closed))
        .await
        .expect("connecting to a closed port must fail before the timeout");
    assert_eq!(
        tried.err().map(|e| e.kind()),
        Some(io::ErrorKind::ConnectionRefused)
    );
}

/// Checks that a second listener on the same address fails with `AddrInUse`.
pub async fn an_address_is_listened_on_once<E: Env>(fixture: NetFixture<E::Net>) {
    let first = fixture.net.listen(fixture.addr).await.expect("listen");
    let second = fixture.net.listen(first.local_addr()).await;
    assert_eq!(
        second.err().map(|e| e.kind()),
        Some(io::ErrorKind::AddrInUse)
    );
}

/// Checks that bytes arrive intact and in order in both directions, and that a half-close ends only
/// one direction.
pub async fn bytes_arrive_in_order_and_a_half_close_ends_one_way<E: Env>(
    fixture: NetFixture<E::Net>,
) {
    let (mut client, mut server, _listener) = pair(&fixture).await;
    let sent: Vec<u8> = (0..100_000u32).map(|i| (i * 31 % 251) as u8).collect();
    let to_send = sent.clone();
    let writer = E::spawn(async move {
        for chunk in to_send.chunks(777) {
            client.write_all(chunk).await.expect("write");
        }
        client.shutdown().await.expect("half-close");
        let mut back = Vec::new();
        client
            .read_to_end(&mut back)
            .await
            .expect("the client must be able to read after it shuts down writing");
        back
    });
    let mut got = Vec::new();
    server
        .read_to_end(&mut got)
        .await
        .expect("the server must be able to read until the client shuts down writing");
    assert_eq!(got, sent);
    server
        .write_all(b"still open this way")
        .await
        .expect("the server must be able to write after the client shuts down writing");
    drop(server);
    assert_eq!(
        writer.await.expect("join the writer"),
        b"still open this way"
    );
}

/// Checks that a peer's orderly close reads as end-of-file, and that writes to that peer eventually
/// fail.
pub async fn a_closed_peer_is_seen<E: Env>(fixture: NetFixture<E::Net>) {
    let (mut client, server, _listener) = pair(&fixture).await;
    drop(server);
    let mut buffer = [0; 8];
    assert_eq!(
        client
            .read(&mut buffer)
            .await
            .expect("reading from a closed peer must return end-of-file"),
        0
    );
    for _ in 0..100 {
        if client.write_all(b"x").await.is_err() {
            return;
        }
        E::sleep(Duration::from_millis(20)).await;
    }
    panic!("expected a write to a closed peer to fail, but every write succeeded");
}

/// Checks that a peer that closes with unread data resets the connection.
pub async fn a_peer_gone_with_unread_data_resets<E: Env>(fixture: NetFixture<E::Net>) {
    let (mut client, mut server, _listener) = pair(&fixture).await;
    client
        .write_all(b"never read, this one")
        .await
        .expect("write");
    let mut first = [0; 1];
    server.read_exact(&mut first).await.expect("one byte");
    drop(server);
    let mut buffer = [0; 8];
    let read = timeout::<E, _>(Duration::from_secs(5), client.read(&mut buffer))
        .await
        .expect("the connection must be reset before the timeout");
    assert_eq!(
        read.err().map(|e| e.kind()),
        Some(io::ErrorKind::ConnectionReset)
    );
}

/// Checks that a writer blocks while its peer does not read, and continues when the peer reads.
pub async fn back_pressure_holds_a_writer<E: Env>(fixture: NetFixture<E::Net>) {
    const TOTAL: usize = 32 << 20;
    let (mut client, mut server, _listener) = pair(&fixture).await;
    let mut writer = E::spawn(async move {
        let chunk = vec![7u8; 1 << 16];
        for _ in 0..TOTAL / chunk.len() {
            client.write_all(&chunk).await.expect("write");
        }
    });
    let held = timeout::<E, _>(Duration::from_millis(300), &mut writer).await;
    assert!(
        held.is_err(),
        "the writer sent {TOTAL} bytes without blocking, although its peer does not read"
    );
    let mut buffer = vec![0; 1 << 16];
    let mut got = 0;
    while got < TOTAL {
        let n = server.read(&mut buffer).await.expect("read");
        assert!(n > 0, "the stream ended early, after {got} bytes");
        got += n;
    }
    writer.await.expect("join the writer");
}

/// Checks that timers fire in the order of their deadlines, and never early.
pub async fn timers_end_in_order_and_never_early<E: Env>() {
    let start = E::now();
    let order = std::sync::Arc::new(std::sync::Mutex::new(Vec::new()));
    let tasks: Vec<_> = [30u64, 10, 20]
        .into_iter()
        .map(|ms| {
            let order = order.clone();
            E::spawn(async move {
                E::sleep_until(start + Duration::from_millis(ms)).await;
                assert!(
                    E::now() >= start + Duration::from_millis(ms),
                    "a timer of {ms} ms ended early"
                );
                order.lock().expect("this mutex is never poisoned").push(ms);
            })
        })
        .collect();
    for task in tasks {
        task.await.expect("timer task");
    }
    assert_eq!(
        *order.lock().expect("this mutex is never poisoned"),
        [10, 20, 30]
    );
    E::sleep_until(start).await;
}

/// Checks that a timeout cancels a slow future and does not affect a fast one.
pub async fn timeout_cancels_slow_future<E: Env>() {
    assert!(
        timeout::<E, _>(
            Duration::from_millis(5),
            E::sleep(Duration::from_secs(3600))
        )
        .await
        .is_err()
    );
    assert_eq!(
        timeout::<E, _>(Duration::from_secs(3600), async { 7 }).await,
        Ok(7)
    );
}

/// Checks open modes, appends, positioned reads and writes, truncation, allocation and mapping.
pub async fn files_read_what_was_written<E: Env>(disk: E::Disk) {
    let missing = disk.open("nothing", OpenMode::Existing).await;
    assert_eq!(
        missing.err().map(|e| e.kind()),
        Some(io::ErrorKind::NotFound)
    );
    let file = disk.open("data", OpenMode::New).await.expect("create");
    let again = disk.open("data", OpenMode::New).await;
    assert_eq!(
        again.err().map(|e| e.kind()),
        Some(io::ErrorKind::AlreadyExists)
    );

    assert_eq!(file.append(b"hello ".to_vec()).await.expect("append"), 0);
    assert_eq!(file.append(b"world".to_vec()).await.expect("append"), 6);
    file.write_at(4, b"O W".to_vec()).await.expect("write_at");
    assert_eq!(file.read_at(0, 100).await.expect("read"), b"hellO World");
    assert_eq!(file.read_at(6, 3).await.expect("read"), b"Wor");
    assert_eq!(
        file.read_at(50, 3)
            .await
            .expect("reading past the end of a file must succeed"),
        b""
    );

    file.write_at(1200, b"far".to_vec())
        .await
        .expect("writing past the end of a file must succeed");
    assert_eq!(file.len().await.expect("len"), 1203);
    assert_eq!(
        file.read_at(11, 1189).await.expect("read the gap"),
        vec![0; 1189]
    );
    file.truncate(5).await.expect("cut");
    file.truncate(8).await.expect("extend");
    assert_eq!(file.read_at(0, 100).await.expect("read"), b"hellO\0\0\0");
    file.sync_data().await.expect("sync");
    assert_eq!(file.append(b"!".to_vec()).await.expect("append"), 8);
    file.allocate(4)
        .await
        .expect("allocating fewer bytes than the file's length must succeed");
    let reserved = disk.open("reserved", OpenMode::New).await.expect("create");
    reserved.append(b"head".to_vec()).await.expect("append");
    reserved.allocate(4096).await.expect("reserve");
    assert_eq!(reserved.len().await.expect("len"), 4096);
    reserved.write_at(4, b"more".to_vec()).await.expect("write");
    assert_eq!(
        reserved.read_at(0, 12).await.expect("read"),
        b"headmore\0\0\0\0"
    );

    file.write_at(5000, vec![]).await.expect("an empty write");
    assert_eq!(file.len().await.expect("len"), 9);

    let other = disk
        .open("data", OpenMode::Existing)
        .await
        .expect("open again");
    assert_eq!(other.read_at(0, 100).await.expect("read"), b"hellO\0\0\0!");
    if let Some(mapped) = other.map().await.expect("map") {
        file.write_at(0, b"changed".to_vec())
            .await
            .expect("write after mapping");
        assert_eq!(mapped.bytes, b"hellO\0\0\0!"[..]);
        file.truncate(0).await.expect("truncate after mapping");
        disk.remove("data").await.expect("remove");
        drop((file, other));
        assert_eq!(mapped.bytes, b"hellO\0\0\0!"[..]);
        mapped.release_pages();
        assert_eq!(mapped.bytes, b"hellO\0\0\0!"[..]);
    }
}

/// Checks creating and listing directories, renaming over a file, and removing files.
pub async fn directory_operations_are_listed<E: Env>(disk: E::Disk) {
    disk.create_dir("sub").await.expect("create_dir");
    disk.create_dir("sub").await.expect("create_dir again");
    for name in ["sub/b", "sub/a", "sub/c"] {
        let file = disk.open(name, OpenMode::OrCreate).await.expect("create");
        file.append(name.as_bytes().to_vec()).await.expect("append");
    }
    assert_eq!(disk.list("sub").await.expect("list"), ["a", "b", "c"]);
    disk.rename("sub/a", "sub/b").await.expect("rename over");
    disk.remove("sub/c").await.expect("remove");
    assert_eq!(disk.list("sub").await.expect("list"), ["b"]);
    let moved = disk.open("sub/b", OpenMode::Existing).await.expect("open");
    assert_eq!(moved.read_at(0, 10).await.expect("read"), b"sub/a");
    assert_eq!(
        disk.remove("sub/c").await.err().map(|e| e.kind()),
        Some(io::ErrorKind::NotFound)
    );
    assert_eq!(
        disk.rename("sub/c", "sub/d").await.err().map(|e| e.kind()),
        Some(io::ErrorKind::NotFound)
    );
    disk.sync_dir("sub").await.expect("sync_dir");
    // A subdirectory used as a disk does not see the files of its parent.
    let within = disk.within("sub").within("inner");
    within.create_dir("sub").await.expect("create_dir");
    assert_eq!(within.list("sub").await.expect("list"), [""; 0]);
    within
        .open("sub/b", OpenMode::New)
        .await
        .expect("create")
        .append(vec![1])
        .await
        .expect("append");
    within.sync_dir("sub").await.expect("sync_dir");
    assert_eq!(disk.list("sub/inner/sub").await.expect("list"), ["b"]);
    assert_eq!(disk.list("sub").await.expect("list"), ["b"]);
    assert_eq!(
        disk.list("nowhere").await.err().map(|e| e.kind()),
        Some(io::ErrorKind::NotFound)
    );
}
