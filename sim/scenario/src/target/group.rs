//! Reads and writes the targets that name a role in a replica group, such as `{ leader_of: 1 }`.

use crate::{
    Decoder, Vocabulary,
    language::{Value, as_written, schema, single_entry},
    values::{AnyKey, Number, interned},
    yaml::{Diagnostic, Kind, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::{GroupRole, ReplicaGroup};

const LEADER_OF: &str = "leader_of";
const FOLLOWERS_OF: &str = "followers_of";
const KEY: &str = "key";

/// The keys that users guess for these targets.
const GUESSES: [&str; 6] = ["owner", "owner_of", KEY, "group", "leader", "shard"];

const EXAMPLES: &str = "write `{ leader_of: 1 }` for the leader of group 1, or \
    `{ leader_of: { key: KEY } }` for the owner of a key";

type GroupNumber = Number<0, 16>;

/// Returns whether `node` is a mapping that is meant to select a role in a group.
pub(crate) fn names_group_role(node: &Node) -> bool {
    let mut keys = [LEADER_OF, FOLLOWERS_OF].into_iter().chain(GUESSES);
    keys.any(|key| node.get(key).is_some())
}

fn read_group(decoder: &mut Decoder, node: &Node) -> Option<ReplicaGroup> {
    if !matches!(node.kind, Kind::Map(_)) {
        let errors = decoder.mistakes.len();
        let number = GroupNumber::read(decoder, node);
        if let Some(error) = decoder.mistakes.get_mut(errors) {
            error.help = Some(EXAMPLES.to_string());
        }
        return number.map(|number| ReplicaGroup::Number(number.0));
    }
    let mut fields = decoder.fields(node, "a replica group")?;
    let key = fields.require(decoder, KEY);
    fields.finish(decoder);
    let key = AnyKey::read(decoder, key?)?;
    Some(ReplicaGroup::OfKey(interned(key.0)))
}

impl Value for GroupRole {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<GroupRole> {
        if let Some(guess) = GUESSES.into_iter().find(|key| node.get(key).is_some()) {
            let error = Diagnostic::new(node.place, format!("a target has no key `{guess}`"));
            return decoder.error(error.help(EXAMPLES));
        }
        let mut fields = decoder.fields(node, "a target")?;
        let (key, value) = fields.one_of(decoder, &[LEADER_OF, FOLLOWERS_OF])?;
        fields.finish(decoder);
        let group = read_group(decoder, value)?;
        Some(match key {
            LEADER_OF => GroupRole::Leader(group),
            _ => GroupRole::Followers(group),
        })
    }

    fn write(&self) -> Yaml {
        let group = match self.group() {
            ReplicaGroup::Number(number) => number.into(),
            ReplicaGroup::OfKey(key) => single_entry(KEY, key.into()),
        };
        single_entry(self.key(), group)
    }

    fn form() -> String {
        "a role in a replica group".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let only = |key: &'static str, value: Json| {
            schema::closed([(key.to_string(), value)].into_iter().collect(), &[key])
        };
        let of_key = only(KEY, AnyKey::schema(vocabulary));
        let group = json!({ "anyOf": [GroupNumber::schema(vocabulary), of_key] });
        json!({ "anyOf": [only(LEADER_OF, group.clone()), only(FOLLOWERS_OF, group)] })
    }
}
