//! The routing table of the client-facing gRPC services.

use crate::{
    pb::{
        admin::admin_server,
        etcdserverpb::{
            auth_server, cluster_server, kv_server, lease_server, maintenance_server, watch_server,
        },
        grpc::health::v1::health_server,
        myservice::my_service_server,
        session::session_server,
        v3electionpb::election_server,
        v3lockpb::lock_server,
    },
    service::{
        AdminService, ElectionService, Greeter, HealthService, KvService, LeaseService, Lessor,
        LockService, MaintenanceService, Members, NoAuth, SessionService, Shards, WaitQueues,
        WatchService, require_leader_guard,
    },
};
use squall_env::Env;
use squall_rpc::Routes;
use std::{sync::Arc, time::Duration};

/// The maximum size of a client message: etcd's request limit plus overhead.
const MESSAGE_BYTES_MAX: usize = 2 << 20;

/// Builds the routes of all client-facing services.
pub(super) fn public_routes<E: Env>(
    shards: &Shards<E>,
    lessor: &Lessor<E>,
    transfer_timeout: Duration,
    progress_interval: Duration,
    sessions_max: u64,
    admin: AdminService<E>,
) -> Routes {
    let replica = shards.first();
    let queues = WaitQueues {
        lessor: lessor.clone(),
    };
    let watch = WatchService {
        shards: shards.clone(),
        open: Arc::default(),
        progress_interval,
    };
    let leader_guard = || require_leader_guard(replica);
    let kv = kv_server::methods(KvService {
        shards: shards.clone(),
    })
    .max_decoding_message_size(MESSAGE_BYTES_MAX);
    Routes::default()
        .add_methods(kv.with_guard(leader_guard()))
        .add_methods(watch_server::methods(watch).with_guard(leader_guard()))
        .add_methods(
            lease_server::methods(LeaseService {
                lessor: lessor.clone(),
            })
            .with_guard(leader_guard()),
        )
        .add_methods(cluster_server::methods(Members::of_node(shards)).with_guard(leader_guard()))
        .add_methods(
            maintenance_server::methods(MaintenanceService {
                shards: shards.clone(),
                transfer_timeout,
            })
            .with_guard(leader_guard()),
        )
        .add_methods(
            election_server::methods(ElectionService {
                queues: queues.clone(),
            })
            .with_guard(leader_guard()),
        )
        .add_methods(lock_server::methods(LockService { queues }).with_guard(leader_guard()))
        .add_methods(
            session_server::methods(SessionService {
                shards: shards.clone(),
                max_sessions: sessions_max,
            })
            .with_guard(leader_guard()),
        )
        .add_methods(auth_server::methods(NoAuth))
        .add_methods(health_server::methods(HealthService {
            replica: replica.clone(),
        }))
        .add_methods(my_service_server::methods(Greeter::<E>::new()))
        .add_methods(admin_server::methods(admin))
}
