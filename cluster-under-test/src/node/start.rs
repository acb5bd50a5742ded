//! Startup steps: recovering from disk, and checking with peers that no data was lost.

use super::{config::NodeConfig, error::StartError};
use crate::{
    identity,
    member::{channel_options, round_trip_timeout},
    observe::Observer,
    pb::peer::{MembersRequest, peer_client::PeerClient},
    raft::{LogStore, StateMachine},
    wal::{Wal, WalError},
};
use futures_util::future::select_all;
use squall_env::Env;
use squall_rpc::Channel;
use std::{net::SocketAddr, sync::Arc, time::Duration};

/// The delay before retrying startup when the disk is full.
pub(super) const SPACE_RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// The pause before a peer is polled for the membership again.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Checks that the disk belongs to this member, and opens the log and the state machine.
pub(super) async fn open<E: Env>(
    config: &NodeConfig,
    disk: &E::Disk,
    observer: &Arc<dyn Observer>,
) -> Result<(LogStore<E>, StateMachine<E>), StartError> {
    identity::claim::<E>(disk, config.cluster_id, config.id).await?;
    let machine = StateMachine::<E>::open(disk.clone(), observer.clone())
        .await
        .map_err(StartError::Snapshot)?;
    let snapshot = machine.durable_snapshot();
    let log = LogStore::<E>::open(
        config.id,
        disk.clone(),
        config.segment_bytes,
        observer.clone(),
        snapshot,
    )
    .await?;
    machine.report_restored();
    Ok((log, machine))
}

/// Returns whether the disk has neither an identity file (the cluster and member ids) nor a log.
pub(super) async fn is_empty<E: Env>(disk: &E::Disk) -> Result<bool, StartError> {
    let stored = identity::read::<E>(disk)
        .await
        .map_err(identity::IdentityError::Io)?;
    Ok(stored.is_none() && Wal::<E>::is_new(disk).await.map_err(WalError::Io)?)
}

/// Returns whether this member should already have data on disk, which is the case if the leader
/// lists it as a voter or as having acknowledged log entries. Polls the peers until one responds
/// that has confirmed its leadership with a quorum.
///
/// The peers are polled concurrently, because some may be down or still starting. `others` must not
/// be empty.
pub(super) async fn had_data<E: Env>(
    net: &E::Net,
    config: &NodeConfig,
    others: &[SocketAddr],
) -> bool {
    let round_trip = round_trip_timeout(config.election_timeout_min);
    let poll_peer = |addr: &SocketAddr| {
        let mut peer = PeerClient::new(Channel::<E>::new(
            net.clone(),
            *addr,
            channel_options(config.cluster_id, round_trip, 2 * round_trip),
        ));
        Box::pin(async move {
            loop {
                match peer
                    .members(MembersRequest { confirmed: true })
                    .await
                    .map(tonic::Response::into_inner)
                {
                    Ok(reply) if reply.leads => {
                        return reply.voters.contains(&config.id)
                            || reply.replicated.contains(&config.id);
                    }
                    Ok(_) | Err(_) => E::sleep(POLL_INTERVAL).await,
                }
            }
        })
    };
    select_all(others.iter().map(poll_peer)).await.0
}
