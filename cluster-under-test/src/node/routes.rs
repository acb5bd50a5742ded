//! The services that clients find, and how requests are routed to them.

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
        Lines, LockService, MaintenanceService, Members, NoAuth, SessionService, Shards,
        WatchService, refuse_without_leader,
    },
};
use squall_env::Env;
use squall_rpc::Routes;
use std::{sync::Arc, time::Duration};

/// The longest message that a client may send: etcd's limit on a request, and room for what is around it.
const MESSAGE_BYTES_MAX: usize = 2 << 20;

/// The services that clients find.
pub(super) fn public_routes<E: Env>(
    shards: &Shards<E>,
    lessor: &Lessor<E>,
    handover: Duration,
    progress_every: Duration,
    sessions_max: u64,
    admin: AdminService<E>,
) -> Routes {
    let replica = shards.first();
    let lines = Lines {
        lessor: lessor.clone(),
    };
    let watch = WatchService {
        shards: shards.clone(),
        open: Arc::default(),
        progress_every,
    };
    let led = || refuse_without_leader(replica);
    let kv = kv_server::methods(KvService {
        shards: shards.clone(),
    })
    .max_decoding_message_size(MESSAGE_BYTES_MAX);
    Routes::default()
        .add_methods(kv.guarded(led()))
        .add_methods(watch_server::methods(watch).guarded(led()))
        .add_methods(
            lease_server::methods(LeaseService {
                lessor: lessor.clone(),
            })
            .guarded(led()),
        )
        .add_methods(cluster_server::methods(Members::of(shards)).guarded(led()))
        .add_methods(
            maintenance_server::methods(MaintenanceService {
                shards: shards.clone(),
                handover,
            })
            .guarded(led()),
        )
        .add_methods(
            election_server::methods(ElectionService {
                lines: lines.clone(),
            })
            .guarded(led()),
        )
        .add_methods(lock_server::methods(LockService { lines }).guarded(led()))
        .add_methods(
            session_server::methods(SessionService {
                shards: shards.clone(),
                most: sessions_max,
            })
            .guarded(led()),
        )
        .add_methods(auth_server::methods(NoAuth))
        .add_methods(health_server::methods(HealthService {
            replica: replica.clone(),
        }))
        .add_methods(my_service_server::methods(Greeter::<E>::new()))
        .add_methods(admin_server::methods(admin))
}
