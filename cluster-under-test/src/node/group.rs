//! Starts one Raft group of a node: its log, state machine, Raft instance and [`Replica`].

use super::{
    config::NodeConfig,
    error::StartError,
    start::{SPACE_RETRY_INTERVAL, open},
};
use crate::{
    bug::Bug,
    member::PeerUrls,
    observe::Observer,
    raft::{
        AnnouncedCommit, Connections, LeaderContact, LogReader, MembershipReporter, NetworkFactory,
        Raft, RaftService, resume_leading,
    },
    service::{Channels, Replica, ReplicaInner},
};
use openraft::errors::{InitializeError, RaftError};
use openraft_rt::WatchReceiver as _;
use squall_collections::Collect;
use squall_env::{Disk as _, Env};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};

/// The resources that all Raft groups of a node share.
pub(super) struct NodeResources<E: Env> {
    pub(super) net: E::Net,
    pub(super) disk: E::Disk,
    pub(super) observer: Arc<dyn Observer>,
    connections: Arc<Connections<E>>,
    channels: Channels<E>,
}

impl<E: Env> NodeResources<E> {
    pub(super) fn new(
        config: &NodeConfig,
        net: E::Net,
        disk: E::Disk,
        observer: Arc<dyn Observer>,
    ) -> Self {
        let round_trip = crate::member::round_trip_timeout(config.election_timeout_min);
        NodeResources {
            connections: Connections::new(
                net.clone(),
                config.cluster_id,
                config.groups(),
                round_trip,
            ),
            net,
            disk,
            observer,
            channels: Arc::default(),
        }
    }
}

/// A Raft group running on this node.
pub(super) struct Group<E: Env> {
    pub(super) replica: Replica<E>,
    pub(super) log: LogReader<E>,
}

impl<E: Env> Group<E> {
    /// Recovers the group from disk. A founding member with no saved state initializes the group.
    pub(super) async fn start(
        config: &NodeConfig,
        group: u64,
        resources: &NodeResources<E>,
    ) -> Result<Group<E>, StartError> {
        let (disk, observer) = match group {
            0 => (resources.disk.clone(), resources.observer.clone()),
            group => (
                resources.disk.within(&format!("group-{group}")),
                resources.observer.of_group(group),
            ),
        };
        // If the disk is full, wait for space.
        let (log, machine) = loop {
            match open::<E>(config, &disk, &observer).await {
                Err(e) if e.is_storage_full() => E::sleep(SPACE_RETRY_INTERVAL).await,
                other => break other?,
            }
        };
        let (space, votes, metrics) = (log.space(), log.votes(), log.metrics_slot());
        let (pristine, reader) = (log.is_pristine(), log.reader());
        let append_timeout = config.election_timeout_max.max(Duration::from_millis(500));
        let announced_commit = AnnouncedCommit::new(observer.clone());
        let network = NetworkFactory::<E> {
            connections: resources.connections.clone(),
            group,
            append_timeout,
            pacing_delay: crate::member::pacing_delay(config.election_timeout_min),
            snapshot_transfers: machine.transfers().clone(),
            commit_delay: config.heartbeat,
            announced_commit: announced_commit.clone(),
            votes: votes.clone(),
            observer,
        };
        let raft = Raft::<E>::new(
            config.id,
            config.raft_config::<E>()?,
            network,
            log,
            machine.clone(),
        )
        .await
        .map_err(|e| StartError::Raft(e.to_string()))?;
        metrics.get_or_init(|| raft.data_metrics());
        // These metrics include the last contact with the leader, which changes with every append.
        raft.server_metrics().notify_only_of(|it| {
            let memberships = [&it.membership_config, &it.committed_membership_config];
            (
                it.vote,
                it.state,
                it.current_leader,
                memberships.map(|it| *it.log_id()),
            )
        });
        machine.set_membership_reporter(MembershipReporter::new(&raft));
        if E::bug(Bug::LeaderRestore) {
            resume_leading(config.id, &raft, &reader).await;
        }
        if pristine && config.founding {
            let members: BTreeMap<u64, PeerUrls> = config
                .members
                .iter()
                .map(|(id, urls)| (*id, PeerUrls::new(urls)))
                .collect_map();
            match raft.initialize(members).await {
                // `NotAllowed` means that another founding member's election reached this node
                // first.
                Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => {}
                Err(e) => return Err(StartError::Raft(e.to_string())),
            }
        }
        let replica = Replica::<E>::new(ReplicaInner {
            group,
            id: config.id,
            cluster_id: config.cluster_id,
            has_name: !config.name.is_empty(),
            raft,
            machine,
            space,
            log: reader.clone(),
            connections: resources.connections.clone(),
            unresponsive: Mutex::default(),
            announced_commit,
            votes,
            net: resources.net.clone(),
            request_timeout: config.request_timeout,
            election_timeout: config.election_timeout_min,
            leader_wait: config.looks_for_leader,
            leader_contact: LeaderContact::default(),
            channels: resources.channels.clone(),
            forwarders: Mutex::default(),
            handover: Default::default(),
        });
        Ok(Group {
            replica,
            log: reader,
        })
    }

    /// Returns the gRPC service that handles this group's Raft RPCs.
    pub(super) fn raft_service(&self) -> RaftService<E> {
        let replica = &self.replica;
        RaftService::new(
            replica.raft.clone(),
            replica.log.clone(),
            replica.space.clone(),
            replica.machine.clone(),
            replica.leader_contact.clone(),
            replica.votes.clone(),
            replica.handover.bid.clone(),
        )
    }

    /// Waits until Raft stops, and returns the reason. Meanwhile, reports each membership that Raft
    /// starts to use.
    ///
    /// This watches openraft's server metrics channel, which closes when Raft stops. That channel
    /// rarely changes, whereas the data metrics channel changes with every message.
    pub(super) async fn stopped(replica: Replica<E>) -> String {
        let mut server = replica.raft.server_metrics();
        while server.changed().await.is_ok() {
            replica.machine.report_effective_membership();
        }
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
