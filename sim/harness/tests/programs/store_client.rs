//! The client of `store.c`.

use squall_harness::{
    CallError,
    host::net::TcpStream,
    kv::{Op, Reply},
};
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

pub(crate) async fn call(node: SocketAddr, op: Op) -> Result<Reply, CallError> {
    let request = match &op {
        Op::Put { key, value } => format!("{key} {value}\n"),
        _ => format!("{}\n", op.key()),
    };
    let (mut stream, mut response) = (TcpStream::connect(node).await?, String::new());
    stream.write_all(request.as_bytes()).await?;
    stream.read_to_string(&mut response).await?;
    match (response.strip_suffix('\n'), op) {
        (None, _) => Err(CallError::unknown("the response is incomplete")),
        (Some(_), Op::Put { .. }) => Ok(Reply::Done),
        (Some(value), _) => Ok(Reply::Value((!value.is_empty()).then(|| value.into()))),
    }
}
