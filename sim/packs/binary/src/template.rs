//! Text with placeholders, such as `--name={name}`.

use squall_scenario::{Cluster, yaml::suggest};

/// A value that a template can refer to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Placeholder {
    Name,
    Id,
    Ip,
    ClientPort,
    PeerPort,
    DataDir,
    Peers,
    ClusterState,
    HeartbeatMs,
    ElectionTimeoutMs,
    ElectionTimeoutMaxMs,
    SnapshotEvery,
    PreVote,
}

impl Placeholder {
    /// Every placeholder with its name. Those that describe one member come first.
    pub(crate) const ALL: &[(&str, Placeholder)] = &[
        ("name", Placeholder::Name),
        ("id", Placeholder::Id),
        ("ip", Placeholder::Ip),
        ("client_port", Placeholder::ClientPort),
        ("peer_port", Placeholder::PeerPort),
        ("data_dir", Placeholder::DataDir),
        ("peers", Placeholder::Peers),
        ("cluster_state", Placeholder::ClusterState),
        ("heartbeat_ms", Placeholder::HeartbeatMs),
        ("election_timeout_ms", Placeholder::ElectionTimeoutMs),
        ("election_timeout_max_ms", Placeholder::ElectionTimeoutMaxMs),
        ("snapshot_every", Placeholder::SnapshotEvery),
        ("pre_vote", Placeholder::PreVote),
    ];

    /// The placeholders that describe one member, which are allowed in the items of `{peers}`.
    pub(crate) const OF_MEMBER: &[(&str, Placeholder)] = Placeholder::ALL.split_at(5).0;
}

#[derive(Clone, Debug, PartialEq)]
enum Piece {
    Text(char),
    Value(Placeholder),
}

/// Text in which each `{placeholder}` is replaced by a value. `{{` and `}}` are literal braces.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Template {
    source: String,
    pieces: Vec<Piece>,
}

impl Template {
    /// Parses `source`. An error consists of the message and the fix.
    pub(crate) fn parse(
        source: &str,
        known: &[(&str, Placeholder)],
    ) -> Result<Template, (String, String)> {
        let (mut pieces, mut rest) = (Vec::new(), source);
        while let Some(first) = rest.chars().next() {
            rest = &rest[first.len_utf8()..];
            if first != '{' && first != '}' {
                pieces.push(Piece::Text(first));
            } else if let Some(after) = rest.strip_prefix(first) {
                pieces.push(Piece::Text(first));
                rest = after;
            } else if let Some((name, after)) = rest.split_once('}').filter(|_| first == '{') {
                let Some((_, placeholder)) = known.iter().find(|(known, _)| *known == name) else {
                    let names: Vec<&str> = known.iter().map(|(name, _)| *name).collect();
                    let message = format!("there is no placeholder `{{{name}}}` here");
                    return Err((message, suggest(name, &names)));
                };
                pieces.push(Piece::Value(*placeholder));
                rest = after;
            } else {
                let help = format!("write `{first}{first}` for a literal brace");
                return Err((format!("unmatched `{first}`"), help));
            }
        }
        let source = source.to_string();
        Ok(Template { source, pieces })
    }

    pub(crate) fn source(&self) -> &str {
        &self.source
    }

    pub(crate) fn uses(&self, placeholder: Placeholder) -> bool {
        self.pieces.contains(&Piece::Value(placeholder))
    }

    pub(crate) fn expand(&self, values: &Values<'_>) -> String {
        let mut text = String::new();
        for piece in &self.pieces {
            match piece {
                Piece::Text(c) => text.push(*c),
                Piece::Value(placeholder) => text.push_str(&values.get(*placeholder)),
            }
        }
        text
    }
}

/// A member of the cluster, as it appears in command lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) name: String,
    pub(crate) id: u64,
    pub(crate) ip: String,
    pub(crate) peer_port: u16,
}

/// The values of the placeholders for one boot of a node.
#[derive(Clone, Copy)]
pub(crate) struct Values<'a> {
    pub(crate) member: &'a Member,
    pub(crate) client_port: u16,
    pub(crate) peers: &'a str,
    pub(crate) joins: bool,
    pub(crate) cluster: &'a Cluster,
}

impl Values<'_> {
    fn get(&self, placeholder: Placeholder) -> String {
        let timeouts = self.cluster.election_timeouts();
        match placeholder {
            Placeholder::Name => self.member.name.clone(),
            Placeholder::Id => self.member.id.to_string(),
            Placeholder::Ip => self.member.ip.clone(),
            Placeholder::ClientPort => self.client_port.to_string(),
            Placeholder::PeerPort => self.member.peer_port.to_string(),
            Placeholder::DataDir => squall_supervisor::DATA_DIR.to_string(),
            Placeholder::Peers => self.peers.to_string(),
            Placeholder::ClusterState => if self.joins { "existing" } else { "new" }.to_string(),
            Placeholder::HeartbeatMs => self.cluster.heartbeat.as_millis().to_string(),
            Placeholder::ElectionTimeoutMs => timeouts.min.as_millis().to_string(),
            Placeholder::ElectionTimeoutMaxMs => timeouts.max.as_millis().to_string(),
            Placeholder::SnapshotEvery => self.cluster.snapshot_every.0.to_string(),
            Placeholder::PreVote => self.cluster.pre_vote.to_string(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expand(source: &str) -> Result<String, String> {
        let member = Member {
            name: "n2".into(),
            id: 2,
            ip: "10.0.0.2".into(),
            peer_port: 7001,
        };
        let values = Values {
            member: &member,
            client_port: 7000,
            peers: "a,b",
            joins: true,
            cluster: &Cluster::default(),
        };
        let template = Template::parse(source, Placeholder::ALL).map_err(|(message, _)| message)?;
        Ok(template.expand(&values))
    }

    #[test]
    fn expands_every_placeholder() {
        let all = Placeholder::ALL
            .iter()
            .map(|(name, _)| format!("{{{name}}}"));
        assert_eq!(
            expand(&all.collect::<Vec<_>>().join(" ")).unwrap(),
            "n2 2 10.0.0.2 7000 7001 /data a,b existing 100 300 600 500 true"
        );
    }

    #[test]
    fn doubled_braces_are_literal() {
        assert_eq!(expand("{{\"é\":{id}}}").unwrap(), "{\"é\":2}");
    }

    #[test]
    fn rejects_unknown_placeholders_and_stray_braces() {
        assert_eq!(
            expand("{nme}").unwrap_err(),
            "there is no placeholder `{nme}` here"
        );
        assert_eq!(expand("a{id").unwrap_err(), "unmatched `{`");
        assert_eq!(expand("a}b}").unwrap_err(), "unmatched `}`");
        assert!(Template::parse("{peers}", Placeholder::OF_MEMBER).is_err());
    }
}
