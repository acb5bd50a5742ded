//! Tests that pass although a thread panics.

use std::{hint::black_box, thread, time::Duration};

fn fail() {
    thread::sleep(Duration::from_millis(10));
    assert!(black_box(false), "wrong balance");
}

#[test]
fn detached() {
    thread::spawn(fail);
    thread::sleep(Duration::from_secs(1));
}

#[test]
fn joined() {
    let worker = thread::spawn(fail);
    thread::sleep(Duration::from_secs(1));
    assert!(worker.join().is_err());
}

#[test]
#[should_panic]
fn scoped() {
    thread::scope(|scope| drop(scope.spawn(fail)));
}

#[test]
fn deliberate() {
    thread::spawn(|| panic!("the pool must recover"));
    thread::sleep(Duration::from_secs(1));
}
