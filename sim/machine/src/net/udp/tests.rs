//! Tests the effect of each fault on datagrams.

use crate::{Binding, HostId, Machine, MachineConfig, SimNet, SimUdpSocket, UdpOptions, host_ipv6};
use squall_effect::{LinkChange, Probability, Span};
use squall_history::NodeId;
use std::{
    io::ErrorKind,
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
    task::Waker,
    time::Duration,
};

const HALF: Probability = Probability {
    numerator: 1,
    denominator: 2,
};

/// Two nodes, each with a socket on port 7 of all its addresses.
struct Pair {
    machine: Arc<Machine>,
    hosts: [HostId; 2],
    sockets: [SimUdpSocket; 2],
}

impl Pair {
    fn address(&self, index: usize) -> SocketAddr {
        self.machine.addr(self.hosts[index], 7)
    }

    /// Sends datagrams of 100 bytes from the first node, numbered from 0.
    fn send(&self, count: u8) {
        for number in 0..count {
            let sent = self.sockets[0].send_to(&[number; 100], self.address(1));
            sent.unwrap();
        }
    }

    /// Returns the numbers of the datagrams that the second node has after `millis`.
    async fn received_after(&self, millis: u64) -> Vec<u8> {
        let until = self.machine.now() + Duration::from_millis(millis);
        self.machine.sleep_until(until).await;
        let datagrams = std::iter::from_fn(|| self.sockets[1].receive(false).unwrap());
        datagrams.map(|datagram| datagram.bytes[0]).collect()
    }

    fn shape(&self, change: LinkChange) {
        self.machine.shape(self.hosts[0], self.hosts[1], change);
    }
}

fn with_pair<T: Send + 'static>(test: impl AsyncFnOnce(Pair) -> T + Send + 'static) -> T {
    let result = Machine::run(MachineConfig::minimal(1), |machine| async move {
        let hosts = [1, 2].map(|id| machine.node(NodeId(id)));
        let sockets = hosts.map(|host| {
            let (mut socket, any) = (None, Binding::new("[::]:7".parse().unwrap(), false));
            machine.boot(host, |_| {
                let (options, waker) = (UdpOptions::default(), Waker::noop().clone());
                socket = SimNet::current().bind_udp(any, options, waker).ok();
                std::future::pending()
            });
            socket.unwrap()
        });
        let pair = Pair {
            machine,
            hosts,
            sockets,
        };
        test(pair).await
    });
    result.unwrap()
}

fn span(min: u64, max: u64) -> Span {
    Span {
        min: Duration::from_millis(min),
        max: Duration::from_millis(max),
    }
}

/// Returns what arrives within a second, of 100 datagrams that are sent under `change`.
fn received_under(change: LinkChange) -> Vec<u8> {
    with_pair(async move |pair| {
        pair.shape(change);
        pair.send(100);
        pair.received_after(1_000).await
    })
}

#[test]
fn healthy_link_delivers_everything_in_order() {
    with_pair(async |pair| {
        pair.send(100);
        assert!(pair.received_after(0).await.is_empty());
        assert_eq!(pair.received_after(11).await, Vec::from_iter(0..100));
    });
}

#[test]
fn loss_and_corruption_drop_datagrams_repeatably() {
    for change in [LinkChange::Loss(HALF), LinkChange::Corrupt(HALF)] {
        let received = received_under(change);
        assert!((30..70).contains(&received.len()) && received.is_sorted());
        assert_eq!(received, received_under(change));
    }
}

#[test]
fn duplication_and_reordering_lose_nothing() {
    let mut duplicated = received_under(LinkChange::Duplicate(HALF));
    let mut reordered = received_under(LinkChange::Reorder(span(0, 50)));
    assert!((130..170).contains(&duplicated.len()) && !reordered.is_sorted());
    duplicated.sort();
    duplicated.dedup();
    reordered.sort();
    assert_eq!(
        [duplicated, reordered],
        [(); 2].map(|()| Vec::from_iter(0..100))
    );
}

#[test]
fn delay_postpones_delivery() {
    with_pair(async |pair| {
        pair.shape(LinkChange::Delay(span(100, 100)));
        pair.send(1);
        assert!(pair.received_after(100).await.is_empty());
        assert_eq!(pair.received_after(11).await, [0]);
    });
}

#[test]
fn slow_link_queues_for_a_second_and_drops_the_rest() {
    with_pair(async |pair| {
        pair.shape(LinkChange::Bandwidth(1_000));
        pair.send(100);
        assert_eq!(pair.received_after(550).await, Vec::from_iter(0..5));
        assert_eq!(pair.received_after(60_000).await, Vec::from_iter(5..11));
    });
}

#[test]
fn cut_drops_datagrams_in_one_direction_for_good() {
    with_pair(async |pair| {
        let [first, second] = pair.hosts;
        pair.send(1);
        pair.machine.cut(first, second);
        pair.send(1);
        pair.sockets[1].send_to(b"back", pair.address(0)).unwrap();
        assert!(pair.received_after(20).await.is_empty());
        assert_eq!(pair.sockets[0].next_len(), Some(4));
        pair.machine.heal(first, second);
        assert!(pair.received_after(60_000).await.is_empty());
    });
}

#[test]
fn paused_process_keeps_only_what_fits_its_buffer() {
    with_pair(async |pair| {
        pair.machine.pause(pair.hosts[1]);
        pair.send(255);
        assert_eq!(pair.received_after(20).await, Vec::from_iter(0..246));
    });
}

#[test]
fn killed_process_refuses_and_host_without_power_is_silent() {
    for (power_loss, expected) in [(false, Some(ErrorKind::ConnectionRefused)), (true, None)] {
        with_pair(async move |pair| {
            pair.machine.end_process(pair.hosts[1], power_loss);
            pair.sockets[0].connect(Some(pair.address(1)));
            pair.send(1);
            pair.received_after(30).await;
            let error = || pair.sockets[0].receive(false).err().map(|e| e.kind());
            assert_eq!([error(), error()], [expected, None]);
        });
    }
}

#[test]
fn ipv6_broadcast_and_joined_groups_reach_the_other_host() {
    with_pair(async |pair| {
        let ipv6 = host_ipv6(Ipv4Addr::new(10, 0, 0, 2));
        let targets = [
            &format!("[{ipv6}]:7"),
            "10.0.255.255:7",
            "239.1.1.1:7",
            "239.2.2.2:7",
        ];
        let mut options = UdpOptions::default();
        options.groups.insert("239.2.2.2".parse().unwrap());
        pair.sockets[1].set_options(options);
        for (number, target) in (0..).zip(targets) {
            let sent = pair.sockets[0].send_to(&[number], target.parse().unwrap());
            sent.unwrap();
        }
        assert_eq!(pair.received_after(20).await, [0, 1, 3]);
    });
}
