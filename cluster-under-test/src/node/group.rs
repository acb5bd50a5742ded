//! One Raft group of a node: its log, its state machine, Raft over both, and the replica that services ask.

use super::{
    config::NodeConfig,
    error::StartError,
    start::{LOOK_FOR_SPACE, open},
};
use crate::{
    member::PeerUrls,
    observe::Observer,
    raft::{Heard, LogReader, Peers, Raft, RaftService, Told, Wires},
    service::{Channels, Parts, Replica},
};
use openraft::errors::{InitializeError, RaftError};
use openraft_rt::WatchReceiver as _;
use squall_env::{Disk as _, Env};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};

/// What the groups of a node share.
pub(super) struct Shared<E: Env> {
    pub(super) net: E::Net,
    pub(super) disk: E::Disk,
    pub(super) observer: Arc<dyn Observer>,
    wires: Arc<Wires<E>>,
    channels: Channels<E>,
}

impl<E: Env> Shared<E> {
    pub(super) fn new(
        config: &NodeConfig,
        net: E::Net,
        disk: E::Disk,
        observer: Arc<dyn Observer>,
    ) -> Self {
        let round_trip = crate::member::round_trip_timeout(config.election_timeout_min);
        Shared {
            wires: Wires::new(net.clone(), config.cluster_id, config.groups(), round_trip),
            net,
            disk,
            observer,
            channels: Arc::default(),
        }
    }
}

/// A group as it runs on this node.
pub(super) struct Group<E: Env> {
    pub(super) replica: Replica<E>,
    pub(super) log: LogReader<E>,
}

impl<E: Env> Group<E> {
    /// Opens what the disk holds of it, and founds the group where there is nothing and this is a founding member.
    pub(super) async fn start(
        config: &NodeConfig,
        group: u64,
        shared: &Shared<E>,
    ) -> Result<Group<E>, StartError> {
        let (disk, observer) = match group {
            0 => (shared.disk.clone(), shared.observer.clone()),
            group => (
                shared.disk.within(&format!("group-{group}")),
                shared.observer.of_group(group),
            ),
        };
        // A full disk may have room later.
        let (mut log, machine) = loop {
            match open::<E>(config, &disk, &observer).await {
                Err(e) if e.is_for_want_of_space() => E::sleep(LOOK_FOR_SPACE).await,
                other => break other?,
            }
        };
        let space = log.space();
        log.follow(machine.clone());
        let (pristine, reader) = (log.is_pristine(), log.reader());
        let patience = config.election_timeout_max.max(Duration::from_millis(500));
        let told = Told::default();
        let network = Peers::<E> {
            wires: shared.wires.clone(),
            group,
            patience,
            told_within: config.heartbeat,
            told: told.clone(),
        };
        let raft = Raft::<E>::new(
            config.id,
            config.raft::<E>()?,
            network,
            log,
            machine.clone(),
        )
        .await
        .map_err(|e| StartError::Raft(e.to_string()))?;
        if pristine && config.founding {
            let members: BTreeMap<u64, PeerUrls> = config
                .members
                .iter()
                .map(|(id, urls)| (*id, PeerUrls::new(urls)))
                .collect();
            match raft.initialize(members).await {
                // A peer was quicker, and its leader has reached us already.
                Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => {}
                Err(e) => return Err(StartError::Raft(e.to_string())),
            }
        }
        let replica = Replica::<E>::new(Parts {
            group,
            id: config.id,
            cluster_id: config.cluster_id,
            has_name: !config.name.is_empty(),
            raft,
            machine,
            space,
            log: reader.clone(),
            wires: shared.wires.clone(),
            silent: Mutex::default(),
            told,
            net: shared.net.clone(),
            patience: config.request_timeout,
            leaderless: config.election_timeout_min,
            looks_for_leader: config.looks_for_leader,
            heard: Heard::default(),
            channels: shared.channels.clone(),
            asking: Mutex::default(),
        });
        Ok(Group {
            replica,
            log: reader,
        })
    }

    /// What its members ask of its Raft.
    pub(super) fn raft_service(&self) -> RaftService<E> {
        let replica = &self.replica;
        RaftService::new(
            replica.raft.clone(),
            replica.log.clone(),
            replica.space.clone(),
            replica.machine.clone(),
            replica.heard.clone(),
        )
    }

    /// Ends when Raft does. It watches the server's metrics, which change seldom and close when the core
    /// ends; those of the data change with every message.
    pub(super) async fn stopped(replica: Replica<E>) -> String {
        let mut server = replica.raft.server_metrics();
        while server.changed().await.is_ok() {}
        let metrics = replica.raft.metrics();
        let ended = metrics
            .borrow_watched()
            .running_state
            .as_ref()
            .err()
            .map(ToString::to_string);
        ended.unwrap_or_else(|| "raft stopped".to_string())
    }
}
