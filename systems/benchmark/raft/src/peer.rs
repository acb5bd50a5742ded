//! Sends Raft's requests to a peer, and serves those of peers.

use crate::{
    bug::Bug,
    clock,
    message::{Body, Request, Response},
    node::{Node, Role, State},
    rpc::{self, Pool},
};
use std::{
    io::{self, BufReader},
    net::TcpStream,
    thread,
    time::Duration,
};

const HEARTBEAT: Duration = Duration::from_millis(100);
const MAX_BATCH: usize = 32;

pub fn send_requests(node: &Node, peer: usize) {
    let pool = Pool::new(node.pools[peer].address);
    loop {
        let idle = |state: &mut State| !has_news(state, peer);
        let state = node
            .send_due
            .wait_while(node.lock(), |state| {
                state.role != Role::Leader && idle(state)
            })
            .unwrap();
        let (state, _) = node
            .send_due
            .wait_timeout_while(state, HEARTBEAT, idle)
            .unwrap();
        let body = match state.role {
            Role::Follower => continue,
            Role::Candidate => Body::Vote {
                last: state.log.last(),
            },
            Role::Leader => next_batch(&state, peer),
        };
        let request = Request {
            term: state.term,
            from: node.id,
            body,
        };
        let round = state.round;
        let sent = Bug::ReadWithoutQuorum.on().then(clock::monotonic);
        drop(state);
        match pool
            .call(&request.encode(), false)
            .ok()
            .and_then(|line| Response::decode(&line))
        {
            Some(response) => handle_response(node, peer, &request, round, sent, &response),
            None => thread::sleep(HEARTBEAT),
        }
    }
}

fn has_news(state: &State, peer: usize) -> bool {
    let member = &state.members[peer];
    match state.role {
        Role::Follower => false,
        Role::Candidate => member.vote.is_none(),
        Role::Leader => member.matched < state.log.last().index || member.round < state.round,
    }
}

fn next_batch(state: &State, peer: usize) -> Body {
    match state.log.position(state.members[peer].previous) {
        Some(previous) => Body::Append {
            previous,
            commit: state.commit.index,
            entries: state
                .log
                .after(previous.index)
                .iter()
                .take(MAX_BATCH)
                .cloned()
                .collect(),
        },
        None => Body::Install {
            last: state.commit,
            image: state.store.encode(),
        },
    }
}

fn handle_response(
    node: &Node,
    peer: usize,
    request: &Request,
    round: u64,
    sent: Option<Duration>,
    response: &Response,
) {
    let mut state = node.lock();
    state.observe_term(response.term);
    if matches!(request.body, Body::Vote { .. }) {
        if state.term == request.term || Bug::LateVoteCounted.on() {
            let late = state.term != request.term;
            state.members[peer].vote_is_late = late;
            Bug::LateVoteCounted
                .reached_if(late && response.accepted && state.role == Role::Candidate);
            node.count_vote(&mut state, peer, response.accepted);
        }
    } else if state.leads(request.term) {
        let member = &mut state.members[peer];
        if member.round < round {
            member.round = round;
            node.round_confirmed.notify_all();
        }
        member.confirmed = sent.unwrap_or_default();
        member.previous = response.index;
        if response.accepted {
            member.matched = response.index;
            node.commit_replicated(&mut state);
        }
    }
}

pub fn serve(node: &Node, stream: &TcpStream) -> io::Result<()> {
    let mut reader = BufReader::new(stream);
    loop {
        let line = rpc::read_line(&mut reader)?;
        let response = if let Some(command) = line.strip_prefix("forward ") {
            let (status, body) = node.execute(command);
            format!("{status} {body}")
        } else {
            let request = Request::decode(&line).ok_or(io::ErrorKind::InvalidData)?;
            handle_request(node, request).encode()
        };
        rpc::write_line(stream, &response)?;
    }
}

fn handle_request(node: &Node, request: Request) -> Response {
    let mut state = node.lock();
    state.observe_term(request.term);
    let matched = match request.body {
        _ if request.term < state.term => None,
        Body::Vote { last } => state.grant_vote(request.from, last).then_some(0),
        Body::Append {
            previous,
            commit,
            entries,
        } => {
            state.follow(request.from);
            node.accept_entries(&mut state, previous, &entries, commit)
        }
        Body::Install { last, image } => {
            state.follow(request.from);
            node.install_snapshot(&mut state, last, &image);
            Some(last.index)
        }
    };
    Response {
        term: state.term,
        accepted: matched.is_some(),
        index: matched.unwrap_or(state.commit.index),
    }
}
