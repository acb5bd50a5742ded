//! The `action` fault, which runs a command of the system file.

use super::{
    Aim, AimContext, Draw, Family, FaultFacts, Kind, KindInfo, PlannedEffects, Reduce, Requirement,
    Strike,
};
use crate::{
    CommandSpec, Decoder, Placement, Profile, Service,
    effect::{ClusterView, Effect, Party},
    language::{Value, arguments, as_text, schema},
    target::{NodeTarget, RoleTarget, Target},
    yaml::{Diagnostic, Node, suggest},
};
use squall_effect::Order;
use squall_history::SeededStream;
use std::time::Duration;

arguments! {
    /// Runs one of the system file's `actions`, such as a switchover. A command that fails is
    /// recorded as rejected, and is not a violation.
    pub(crate) struct Action => PlannedCommand, "an action" {
        /// the key in `actions`
        name: ActionName,
        /// the nodes on which the command runs. If omitted, those of the action's `on`
        target: Option<NodeTarget>,
    }
}

fn actions(profile: &Profile) -> Vec<&CommandSpec> {
    profile
        .binary
        .iter()
        .flat_map(|binary| binary.actions())
        .collect()
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ActionName(String);

impl Value for ActionName {
    as_text!(
        "the name of an action",
        schema::pattern("^[A-Za-z0-9_-]{1,80}$")
    );

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let name = decoder.text(node, &Self::form())?;
        let all = actions(&decoder.scope.profile).into_iter();
        let help = match &Vec::from_iter(all.map(|action| action.name.as_str()))[..] {
            [] => "declare it under `actions` in the system file given by `--system`".into(),
            names if names.contains(&name) => return Some(ActionName(name.to_string())),
            names => suggest(name, names),
        };
        let message = format!(
            "this system has no action `{}`",
            squall_input::excerpt(name)
        );
        decoder.error(Diagnostic::new(node.place, message).help(help))
    }
}

impl Action {
    /// Returns the fault that runs the action with this name on its declared nodes.
    pub(crate) fn declared(name: &str, profile: &Profile) -> Action {
        let name = ActionName(name.to_string());
        Action { name, target: None }.completed(profile)
    }
}

impl Kind for Action {
    const NAME: &'static str = "action";
    const INFO: KindInfo = KindInfo {
        requires: &[Requirement::Actions],
        ..KindInfo::new(
            Family::Admin,
            Aim::PLAIN.weights([8, 8, 8]),
            "action: { name: switchover }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            is_incomplete: self.target.is_none(),
            action: Some(self.name.0.clone()),
            ..FaultFacts::default()
        }
    }

    fn completed(mut self, profile: &Profile) -> Self {
        let declared = || {
            let binary = profile.binary.as_ref()?;
            Some(
                match binary
                    .actions()
                    .find(|action| action.name == self.name.0)?
                    .on
                {
                    // Only the commands of `membership` have a member.
                    Placement::One | Placement::Member => Target::One,
                    Placement::All => Target::All,
                    Placement::Leader => Target::LEADER,
                    Placement::Node(node) => Target::from_parties(vec![Party::Node(node)]),
                    Placement::Role(role) => Target::Role(RoleTarget::all(&binary.roles, role)),
                },
            )
        };
        self.target = self.target.or(declared().map(NodeTarget));
        self
    }
}

impl Draw for Action {
    fn draw(rng: &mut SeededStream, _service: &Service, profile: &Profile) -> Self {
        Action::declared(&rng.pick(&actions(profile)).name, profile)
    }

    fn aim(rng: &mut SeededStream, context: &AimContext<'_>, _target: &Target) -> Option<Strike> {
        let fault = Self::draw(rng, context.service, context.profile);
        // The system file decides where an action may run.
        Some(Strike::new(Box::new(fault), None))
    }
}

impl Reduce for Action {}

impl PlannedEffects for PlannedCommand {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let order = Order::Action {
            name: self.name.0.clone(),
            on: self
                .target
                .iter()
                .flat_map(|target| target.resolve(view))
                .collect(),
        };
        vec![(Duration::ZERO, order.into())]
    }
}
