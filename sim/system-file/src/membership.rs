//! The `membership` section: the commands that add and remove a node.

use super::{
    commands::{MEMBER, PlacedCommand},
    nodes::NodeKind,
    values::Text,
};
use squall_scenario::{
    CommandPhase, JoinMoment,
    language::{Check, arguments},
    yaml::suggest,
};

arguments! {
    /// The commands with which `grow`, `shrink` and `replace` change the cluster. Their arguments can
    /// use placeholders such as `{member.ip}` for the node that they add or remove, and `on: member`
    /// runs a command on that node. A command that fails is repeated.
    pub struct Membership, "`membership`" {
        /// the role whose nodes are added and removed. It is required if there are several
        role: Option<Text>,
        /// the command that adds a new node
        add: Option<Addition>,
        /// the command that removes a node, which is then killed
        remove: Option<PlacedCommand>,
    }
    check |membership, check| {
        if membership.add.is_none() && membership.remove.is_none() {
            check.error("add", "`membership` needs `add` or `remove`").help =
                Some("for example `add: { run: [./add.sh, \"{member.ip}\"] }`".to_string());
        }
    }
}

arguments! {
    /// The command that adds a node.
    pub struct Addition, "a command" {
        /// the state of the new node in which the command runs
        when: JoinMoment = JoinMoment::Ready,
        /// the command and its nodes
        @flat placed: PlacedCommand,
    }
    check |addition, check| {
        if addition.when == JoinMoment::BeforeStart && addition.placed.is_on_member() {
            check.error("when", "no command can run on a node before its start").help =
                Some("write `when: started`, or remove `on: member`".to_string());
        }
    }
}

impl Membership {
    /// Returns each command with its phase and its key.
    pub(super) fn commands(&self) -> impl Iterator<Item = (CommandPhase, String, &PlacedCommand)> {
        let add = self.add.iter();
        let add = add.map(|it| {
            (
                CommandPhase::AddMember(it.when),
                "add".to_string(),
                &it.placed,
            )
        });
        let remove = self.remove.iter();
        add.chain(remove.map(|it| (CommandPhase::RemoveMember, "remove".to_string(), it)))
    }

    /// Returns whether a node must be running in order to be removed.
    pub fn removes_itself(&self) -> bool {
        self.remove
            .as_ref()
            .is_some_and(PlacedCommand::is_on_member)
    }

    /// Returns whether the commands change the role with this name, or the nodes of a file without roles.
    pub(super) fn changes(&self, role: Option<&str>) -> bool {
        self.role.as_ref().is_none_or(|own| Some(&*own.0) == role)
    }

    /// Checks the section against the roles. `is_native` is true if the protocol changes the members.
    pub(super) fn check_roles(&self, kinds: &[NodeKind], is_native: bool, check: &mut Check<'_>) {
        let mut error = |message: String, help: String| {
            check.error("membership", message).help = Some(help);
        };
        let names = Vec::from_iter(kinds.iter().filter_map(|kind| kind.role.as_deref()));
        let changing = kinds.iter().position(|kind| kind.has_changing_members);
        let open = kinds.iter().position(|kind| kind.count.is_none());
        match (&self.role, changing) {
            _ if is_native => error(
                "this protocol adds and removes nodes through its own API".into(),
                "remove `membership`".into(),
            ),
            _ if names.contains(&MEMBER) => error(
                format!("with `membership`, no role can have the name `{MEMBER}`"),
                "rename the role".into(),
            ),
            (Some(role), None) if names.is_empty() => error(
                format!("there is no role `{}`", role.0),
                "remove `role`".into(),
            ),
            (Some(role), None) => error(
                format!("there is no role `{}`", role.0),
                suggest(&role.0, &names),
            ),
            (None, _) if kinds.len() > 1 => error(
                "`membership` needs `role`, because there are several roles".into(),
                "name the role whose nodes the commands add and remove".into(),
            ),
            (_, Some(index)) if kinds[index].is_job => error(
                "the nodes of a job cannot be added or removed".into(),
                "name a role that keeps running".into(),
            ),
            _ if open.is_some_and(|open| Some(open) != changing || open + 1 < kinds.len()) => error(
                "with `membership`, only its own role can omit `count`, and must then be the last"
                    .into(),
                "give every role a `count`".into(),
            ),
            _ => {}
        }
    }
}
