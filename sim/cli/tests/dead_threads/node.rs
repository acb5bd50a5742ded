//! A server whose argument selects what one of its threads does.

use std::{io::Read, net, panic, thread, time::Duration};

fn fail() {
    panic!("lost count of {:?}", std::time::SystemTime::now());
}

fn main() {
    let mode = std::env::args().nth(1).unwrap();
    if std::env::args().any(|it| it == "silently") {
        panic::set_hook(Box::new(|_| {}));
    }
    if mode == "main" {
        fail();
    }
    let listener = net::TcpListener::bind("0.0.0.0:80").unwrap();
    println!("ready");
    thread::sleep(Duration::from_millis(200));
    let worker = thread::spawn({
        let mode = mode.clone();
        move || match &*mode {
            "catches" => drop(panic::catch_unwind(fail)),
            "catches-bug" => drop(panic::catch_unwind(|| mode.as_bytes()[99])),
            "resumes" => panic::resume_unwind(Box::new(1)),
            "echoes" => eprintln!("thread '<unnamed>' panicked at a.rs:1:1:\nquoted"),
            "scoped" => thread::scope(|_| fail()),
            "caller" => drop(net::TcpStream::connect("127.0.0.1:80")),
            _ => fail(),
        }
    });
    let result = worker.join();
    if mode == "exits" {
        result.unwrap();
    }
    for mut stream in listener.incoming().flatten() {
        thread::spawn(move || stream.read_exact(&mut [0]).unwrap());
    }
}
