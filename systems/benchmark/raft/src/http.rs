//! The part of HTTP/1.1 that the API needs.

use crate::{message::Reply, rpc::read_line};
use std::io::{self, BufRead, ErrorKind::InvalidData, Write};

const MAX_BODY: usize = 16 << 20;

pub struct Request {
    pub method: String,
    pub path: String,
    pub body: String,
}

pub fn read(reader: &mut impl BufRead) -> io::Result<Request> {
    let line = read_line(reader)?;
    let [method, path, _version] = line.split_whitespace().collect::<Vec<_>>()[..] else {
        return Err(InvalidData.into());
    };
    let mut length = 0;
    while let Some((name, value)) = read_line(reader)?.split_once(':') {
        if name.eq_ignore_ascii_case("content-length") {
            length = value
                .trim()
                .parse()
                .ok()
                .filter(|length| *length <= MAX_BODY)
                .ok_or(InvalidData)?;
        }
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body)?;
    let body = String::from_utf8(body).map_err(|_| InvalidData)?;
    Ok(Request {
        method: method.into(),
        path: path.into(),
        body,
    })
}

pub fn write(mut writer: impl Write, (status, body): Reply) -> io::Result<()> {
    let length = body.len();
    writer.write_all(
        format!("HTTP/1.1 {status} \r\nContent-Length: {length}\r\n\r\n{body}").as_bytes(),
    )
}
