//! Three small gRPC services: health checking, a "Hello" example service, and a stub for etcd's
//! Auth service.

use super::{planted, replica::Replica};
use crate::bug::Bug;
use crate::pb::{
    etcdserverpb::{AuthRequest, AuthResponse, auth_server},
    grpc::health::v1::{
        HealthCheckRequest, HealthCheckResponse, health_check_response::ServingStatus,
        health_server,
    },
    myservice::{self, my_service_server},
};
use futures_util::{Stream, stream};
use openraft_rt::WatchReceiver as _;
use squall_env::Env;
use std::{marker::PhantomData, pin::Pin, sync::Mutex};
use tonic::{Request, Response, Status};

/// The gRPC health service. A node is serving while it knows a leader.
pub(crate) struct HealthService<E: Env> {
    pub(crate) replica: Replica<E>,
}

impl<E: Env> HealthService<E> {
    fn status(replica: &Replica<E>) -> ServingStatus {
        if replica.leader().is_some() {
            ServingStatus::Serving
        } else {
            ServingStatus::NotServing
        }
    }

    fn is_known_service(service: &str) -> bool {
        // The empty name means the whole server, as in etcd. The greeting service is our addition.
        matches!(service, "" | "myservice.MyService")
    }
}

#[tonic::async_trait]
impl<E: Env> health_server::Health for HealthService<E> {
    async fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<HealthCheckResponse>, Status> {
        if !Self::is_known_service(&request.get_ref().service) {
            return Err(Status::not_found("unknown service"));
        }
        Ok(Response::new(HealthCheckResponse {
            status: Self::status(&self.replica).into(),
        }))
    }

    type WatchStream = Pin<Box<dyn Stream<Item = Result<HealthCheckResponse, Status>> + Send>>;

    async fn watch(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let known = Self::is_known_service(&request.get_ref().service);
        let (replica, metrics) = (self.replica.clone(), self.replica.raft.server_metrics());
        let last_sent: Option<ServingStatus> = None;
        let responses = stream::unfold(
            (replica, metrics, last_sent),
            move |(replica, mut metrics, last_sent)| async move {
                loop {
                    let now = if known {
                        Self::status(&replica)
                    } else {
                        ServingStatus::ServiceUnknown
                    };
                    if last_sent != Some(now) {
                        let response = HealthCheckResponse { status: now.into() };
                        return Some((Ok(response), (replica, metrics, Some(now))));
                    }
                    metrics.changed().await.ok()?;
                }
            },
        );
        Ok(Response::new(Box::pin(responses)))
    }
}

/// An example gRPC service that responds to a name with `Hello {name}`.
pub(crate) struct Greeter<E: Env> {
    /// The name in the latest request. Only a planted bug uses it.
    last: Mutex<String>,
    env: PhantomData<fn() -> E>,
}

impl<E: Env> Greeter<E> {
    pub(crate) fn new() -> Self {
        Greeter {
            last: Mutex::default(),
            env: PhantomData,
        }
    }
}

#[tonic::async_trait]
impl<E: Env> my_service_server::MyService for Greeter<E> {
    async fn my_method(
        &self,
        request: Request<myservice::Request>,
    ) -> Result<Response<myservice::Response>, Status> {
        let mut name = request.into_inner().name;
        if E::bug(Bug::GreetsAnother) {
            name = planted::latest_name::<E>(&self.last, name).await;
        }
        Ok(Response::new(myservice::Response {
            message: format!("Hello {name}"),
        }))
    }
}

/// A stub for etcd's Auth service, whose methods all return `Unimplemented`.
pub(crate) struct NoAuth;

macro_rules! unimplemented_methods {
    ($($method:ident)*) => {
        #[tonic::async_trait]
        impl auth_server::Auth for NoAuth {
            $(async fn $method(
                &self,
                _: Request<AuthRequest>,
            ) -> Result<Response<AuthResponse>, Status> {
                Err(Status::unimplemented(
                    "squall: users and roles are not supported; restrict access with TLS and \
                     client certificates",
                ))
            })*
        }
    };
}

unimplemented_methods! {
    auth_enable auth_disable auth_status authenticate
    user_add user_get user_list user_delete user_change_password user_grant_role user_revoke_role
    role_add role_get role_list role_delete role_grant_permission role_revoke_permission
}
