//! An HTTP counter whose comments state which lines the test's sweep reaches.

use std::{
    io::{BufRead, BufReader, Write},
    net::TcpListener,
};

fn main() {
    let mut count = 0_u64;
    for mut stream in TcpListener::bind("0.0.0.0:80")
        .unwrap()
        .incoming()
        .flatten()
    {
        let lines = BufReader::new(&stream).lines().map_while(Result::ok);
        let request = String::from_iter(lines.take_while(|it| !it.is_empty()));
        if request.starts_with("POST") {
            count += 1; // reached
        } else if request.starts_with("DELETE") {
            println!("reset from {count}"); // unreached
        }
        _ = write!(stream, "HTTP/1.0 200 OK\r\n\r\n{count}");
    }
}
