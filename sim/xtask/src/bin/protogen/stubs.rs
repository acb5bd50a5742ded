//! Generates the client and server of a gRPC service, on top of `squall_rpc::stubs`.
//!
//! The clients and traits have the names and methods that tonic would generate.

use heck::ToSnakeCase as _;
use prost_build::{Comments, Method, Service, ServiceGenerator};

pub(crate) struct Stubs;

impl ServiceGenerator for Stubs {
    fn generate(&mut self, service: Service, code: &mut String) {
        code.push_str(&client(&service));
        code.push_str(&server(&service));
    }
}

fn docs(comments: &Comments) -> String {
    let mut text = String::new();
    comments.append_with_indent(0, &mut text);
    text
}

fn full_name(service: &Service) -> String {
    format!("{}.{}", service.package, service.proto_name)
}

fn path(service: &Service, method: &Method) -> String {
    format!("/{}/{}", full_name(service), method.proto_name)
}

/// Returns the name of the function in `squall_rpc::stubs` for this kind of method.
fn kind(method: &Method) -> &'static str {
    match (method.client_streaming, method.server_streaming) {
        (false, false) => "unary",
        (false, true) => "server_streaming",
        (true, false) => "client_streaming",
        (true, true) => "streaming",
    }
}

fn client(service: &Service) -> String {
    let call = |method: &Method| {
        let Method {
            name,
            input_type,
            output_type,
            ..
        } = method;
        let (request, into) = if method.client_streaming {
            (
                format!("IntoStreamingRequest<Message = super::{input_type}>"),
                "into_streaming_request",
            )
        } else {
            (format!("IntoRequest<super::{input_type}>"), "into_request")
        };
        let response = if method.server_streaming {
            format!("CallFuture<'_, tonic::Streaming<super::{output_type}>>")
        } else {
            format!("UnaryFuture<'_, super::{output_type}>")
        };
        let (docs, kind, path) = (docs(&method.comments), kind(method), path(service, method));
        format!(
            "{docs} pub fn {name}(&mut self, request: impl tonic::{request}) -> stubs::{response} {{
                stubs::{kind}(&mut self.0, {path:?}, request.{into}())
            }}"
        )
    };
    let calls: String = service.methods.iter().map(call).collect();
    let (docs, name, module) = (
        docs(&service.comments),
        &service.name,
        service.name.to_snake_case(),
    );
    format!(
        "pub mod {module}_client {{
            use squall_rpc::{{Channel, stubs}};
            {docs} #[derive(Clone)] pub struct {name}Client<C>(tonic::client::Grpc<C>);
            impl<E: squall_env::Env> {name}Client<Channel<E>> {{
                pub fn new(channel: Channel<E>) -> Self {{
                    Self(tonic::client::Grpc::new(channel))
                }}
                /// Sets the maximum size of a response message in bytes. The default is 4 MiB.
                pub fn max_decoding_message_size(self, bytes: usize) -> Self {{
                    Self(self.0.max_decoding_message_size(bytes))
                }}
                {calls}
            }}
        }}"
    )
}

fn server(service: &Service) -> String {
    let (mut trait_items, mut registrations) = (String::new(), String::new());
    for method in &service.methods {
        let Method {
            name,
            proto_name,
            input_type,
            output_type,
            ..
        } = method;
        let (mut request, mut response) = (
            format!("super::{input_type}"),
            format!("super::{output_type}"),
        );
        if method.client_streaming {
            request = format!("tonic::Streaming<{request}>");
        }
        if method.server_streaming {
            trait_items += &format!(
                "type {proto_name}Stream: \
                 futures_util::Stream<Item = Result<{response}, Status>> + Send + 'static;"
            );
            response = format!("Self::{proto_name}Stream");
        }
        trait_items += &docs(&method.comments);
        trait_items += &format!(
            "async fn {name}(&self, request: Request<{request}>) \
             -> Result<Response<{response}>, Status>;"
        );
        registrations += &format!(
            "all.{}({:?}, &service, |s, r| s.{name}(r));",
            kind(method),
            path(service, method)
        );
    }
    let (docs, name, module, full_name) = (
        docs(&service.comments),
        &service.name,
        service.name.to_snake_case(),
        full_name(service),
    );
    format!(
        "pub mod {module}_server {{
            use squall_rpc::stubs::Methods;
            use tonic::{{Request, Response, Status}};
            {docs} #[tonic::async_trait] pub trait {name}: Send + Sync + 'static {{ {trait_items} }}
            /// Returns the service's methods, for routing requests to them.
            pub fn methods(service: impl {name}) -> Methods {{
                let service = std::sync::Arc::new(service);
                let mut all = Methods::of({full_name:?});
                {registrations}
                all
            }}
        }}"
    )
}
