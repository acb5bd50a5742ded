//! Socket operations, compiled against both `squall_host` and tokio.

use super::{super::Transcript, Host, net};
use std::{
    io::{self, ErrorKind},
    sync::Arc,
    time::Duration,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Waits for data in flight to arrive.
async fn settle() {
    tokio::time::sleep(Duration::from_millis(50)).await;
}

async fn pair() -> io::Result<(net::TcpStream, net::TcpStream)> {
    let listener = net::TcpListener::bind("127.0.0.1:0").await?;
    let client = net::TcpStream::connect(listener.local_addr()?).await?;
    let (server, peer) = listener.accept().await?;
    assert_eq!([peer, server.peer_addr()?], [client.local_addr()?; 2]);
    assert_eq!(
        [server.local_addr()?, client.peer_addr()?],
        [listener.local_addr()?; 2]
    );
    assert_eq!(peer.ip().to_string(), "127.0.0.1");
    Ok((client, server))
}

async fn read(stream: &mut net::TcpStream) -> io::Result<usize> {
    stream.read(&mut [0; 64]).await
}

async fn binding(host: &Host) -> io::Result<()> {
    let (first, second) = (
        net::TcpListener::bind("127.0.0.1:0").await?,
        net::TcpListener::bind("127.0.0.1:0").await?,
    );
    let (addr, port) = (first.local_addr()?, first.local_addr()?.port());
    assert!(port != 0 && port != second.local_addr()?.port());
    assert_eq!(addr.ip().to_string(), "127.0.0.1");
    assert_eq!(
        net::TcpListener::bind(addr).await.unwrap_err().kind(),
        ErrorKind::AddrInUse
    );
    let (other, _reserved) = host.other_address(port);
    assert_eq!(
        net::TcpStream::connect(other).await.unwrap_err().kind(),
        ErrorKind::ConnectionRefused
    );
    assert_eq!(
        net::TcpListener::bind("127.0.0.1")
            .await
            .unwrap_err()
            .kind(),
        ErrorKind::InvalidInput
    );
    Ok(())
}

async fn a_killed_peer(host: &Host) -> io::Result<()> {
    let listener = net::TcpListener::bind(host.public_address()).await?;
    for (unread, expected) in [("", Ok(0)), ("unread", Err(ErrorKind::ConnectionReset))] {
        #[allow(
            clippy::zombie_processes,
            reason = "`kill` waits for it, unless the test fails first"
        )]
        let peer = host.start_peer(listener.local_addr()?);
        let (mut stream, _) = listener.accept().await?;
        stream.write_all(unread.as_bytes()).await?;
        settle().await;
        host.kill(peer);
        assert_eq!(
            read(&mut stream).await.map_err(|error| error.kind()),
            expected
        );
    }
    Ok(())
}

async fn dropped_halves() -> io::Result<()> {
    let (client, mut server) = pair().await?;
    let (mut reader, mut writer): (net::tcp::OwnedReadHalf, net::tcp::OwnedWriteHalf) =
        client.into_split();
    writer.write_all(b"ping").await?;
    drop(writer);
    assert_eq!((read(&mut server).await?, read(&mut server).await?), (4, 0));
    server.write_u8(7).await?;
    assert_eq!(reader.read_u8().await?, 7);

    // Neither a dropped read half nor borrowed halves close anything.
    let (client, mut server) = pair().await?;
    let (reader, mut writer) = client.into_split();
    drop(reader);
    let _ = server.split();
    server.write_u8(1).await?;
    settle().await;
    writer.write_u8(8).await?;
    assert_eq!(server.read_u8().await?, 8);
    Ok(())
}

async fn every_task_in_accept_is_served() -> io::Result<()> {
    let listener = Arc::new(net::TcpListener::bind("127.0.0.1:0").await?);
    let accept =
        |listener: Arc<net::TcpListener>| tokio::spawn(async move { listener.accept().await });
    let tasks = [(); 3].map(|()| accept(listener.clone()));
    // Cancelling the most recent waiter must not leave the others waiting forever.
    let cancelled = accept(listener.clone());
    settle().await;
    cancelled.abort();
    assert!(cancelled.await.unwrap_err().is_cancelled());
    let mut clients = Vec::new();
    for _ in &tasks {
        clients.push(net::TcpStream::connect(listener.local_addr()?).await?);
    }
    for task in tasks {
        task.await??;
    }
    Ok(())
}

async fn errors_after_the_peer_is_gone(transcript: &mut Transcript) -> io::Result<()> {
    for (unread, reads_first) in [(false, false), (false, true), (true, false), (true, true)] {
        let case = format!("unread {unread}, reads first {reads_first}");
        let (mut client, mut server) = pair().await?;
        server.write_all(b"last words").await?;
        if unread {
            client.write_all(b"unread").await?;
        }
        settle().await;
        drop(server);
        settle().await;
        for step in 0..3 * usize::from(reads_first) {
            transcript.note(
                format!("{case}: early read {step}"),
                read(&mut client).await,
            );
        }
        for step in 0..3 {
            transcript.note(format!("{case}: write {step}"), client.write(b"x").await);
            if step == 0 {
                settle().await;
            }
        }
        for step in 0..2 {
            transcript.note(format!("{case}: read {step}"), read(&mut client).await);
        }
        transcript.note(format!("{case}: peer_addr"), client.peer_addr().map(drop));
        transcript.note(format!("{case}: local_addr"), client.local_addr().map(drop));
    }
    Ok(())
}

async fn shutdown_and_closed_listeners(transcript: &mut Transcript) -> io::Result<()> {
    let (mut client, mut server) = pair().await?;
    transcript.note("shutdown", client.shutdown().await);
    transcript.note("second shutdown", client.shutdown().await);
    transcript.note("write after shutdown", client.write(b"x").await);
    transcript.note("read after the peer's shutdown", read(&mut server).await);
    transcript.note(
        "peer_addr after the peer's shutdown",
        server.peer_addr().map(drop),
    );

    let listener = net::TcpListener::bind("127.0.0.1:0").await?;
    let mut client = net::TcpStream::connect(listener.local_addr()?).await?;
    transcript.note("write before accept", client.write(b"x").await);
    settle().await;
    drop(listener);
    transcript.note(
        "read from a connection that was never accepted",
        read(&mut client).await,
    );
    Ok(())
}

pub async fn observe(host: Host) -> Transcript {
    let mut transcript = Transcript::default();
    binding(&host).await.unwrap();
    a_killed_peer(&host).await.unwrap();
    dropped_halves().await.unwrap();
    every_task_in_accept_is_served().await.unwrap();
    errors_after_the_peer_is_gone(&mut transcript)
        .await
        .unwrap();
    shutdown_and_closed_listeners(&mut transcript)
        .await
        .unwrap();
    transcript
}
