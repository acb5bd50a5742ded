//! The checks of a system file that need the whole document, such as those of placeholders.

use super::template::{Template, Values};
use super::{
    commands::Command,
    compose_services,
    container_checks::check_start_order,
    document::Document,
    http::params_in,
    invariant_sources::check_invariants,
    nodes::NodeKind,
    params::with_params,
    stores::{SqlLevel, Store},
    topology::{Boot, NodeInfo, Topology},
    values::List,
};
use squall_compose::Project;
use squall_scenario::{
    Cluster, CommandSpec, Placement,
    language::Value,
    yaml::{Diagnostic, SourceLocation, suggest},
};
use std::path::Path;

/// The number of errors to report for one template.
const ERRORS_MAX: usize = 5;

/// Reads the files that `document` copies from `dir`, and returns the document's errors.
/// `project` is the one whose services have become the roles, if any has.
pub(super) fn complete(
    document: &mut Document,
    dir: &Path,
    project: Option<Project>,
) -> Vec<Diagnostic> {
    let roles = document.nodes.0.iter_mut();
    let files = roles.flat_map(|(_, role)| &mut role.files.0);
    let files = files.chain(&mut document.files.0);
    let mut errors: Vec<_> = files.filter_map(|(_, file)| file.load(dir).err()).collect();
    errors.extend(
        document
            .templates
            .as_mut()
            .and_then(|it| it.load(dir).err()),
    );
    errors.extend(compose_services::load(document, dir, project).err());
    if document.implies_setup() {
        document.setup.get_or_insert(List(Vec::new()));
    }
    let kinds = document.kinds();
    errors.extend(check_start_order(&kinds));
    errors.extend(check_invariants(document, &kinds));
    let topology = Topology::smallest(&kinds);
    let mut of_any_node = Values::new();
    of_any_node.extend(topology.nodes.iter().flat_map(|node| node.values()));
    for each in kinds.iter().map(|kind| &kind.peers.each) {
        errors.extend(check_argument(each, &of_any_node, None));
    }
    errors.extend(document.try_commands().filter_map(Result::err));
    if !errors.is_empty() {
        return errors;
    }
    let params = document.allowed_params().defaults();
    let values = with_params(topology.client_values(&document.peers), &params);
    errors.extend(client_templates(document).flat_map(|it| check_argument(it, &values, None)));
    errors.extend(check_isolation(document, &values));
    let boot = Boot {
        cluster: &Cluster::default(),
        joins: false,
        members: &[],
    };
    for node in &topology.nodes {
        let kind = &kinds[node.kind];
        let values = with_params(topology.node_values(node, &kind.peers, &boot), &params);
        for template in kind
            .command_templates(false)
            .chain(kind.command_templates(true))
            .chain(command_args(document, kind, node))
        {
            errors.extend(check_argument(template, &values, kind.role.as_deref()));
        }
        let changing = topology
            .nodes
            .iter()
            .find(|it| kinds[it.kind].has_changing_members);
        let mut with_member = values.clone();
        with_member.extend(changing.into_iter().flat_map(NodeInfo::member_values));
        for (_, command) in
            commands_on(document, kind, node).filter(|it| it.0.phase.changes_members())
        {
            for template in command.args() {
                errors.extend(check_argument(template, &with_member, kind.role.as_deref()));
            }
        }
        errors.extend(check_files(kind, &values));
        if document.protocol.is_native() {
            errors.extend(require_terms(kind, document.protocol.name()));
        }
    }
    if errors.is_empty() {
        errors = unused_params(document, &kinds);
    }
    errors
}

/// Returns the commands that run on `node` of the smallest cluster, apart from `prepare`.
fn commands_on<'d>(
    document: &'d Document,
    kind: &'d NodeKind,
    node: &NodeInfo,
) -> impl Iterator<Item = (CommandSpec, &'d Command)> {
    document.commands().filter(|(spec, _)| match spec.on {
        Placement::Role(role) => role == node.kind,
        Placement::Node(id) => id == node.id || kind.role.is_none(),
        Placement::Leader => kind.leadership.is_some() || !document.reports_leader(),
        _ => !kind.is_job && !kind.is_spared_by(spec),
    })
}

/// Returns the arguments of the commands that run on that node, apart from those of `membership`.
fn command_args<'d>(
    document: &'d Document,
    kind: &'d NodeKind,
    node: &NodeInfo,
) -> impl Iterator<Item = &'d Template> {
    let own = commands_on(document, kind, node).filter(|it| !it.0.phase.changes_members());
    own.map(|it| it.1)
        .chain(&kind.prepare)
        .flat_map(|it| it.args())
}

/// Returns an error if `isolation` is not a level with some value of a parameter.
fn check_isolation(document: &Document, defaults: &Values) -> Option<Diagnostic> {
    let Some(Store::Sql(_, options)) = &document.protocol.store else {
        return None;
    };
    let template = options.isolation.as_ref()?;
    let choices = document.params.0.iter().flat_map(|(name, choices)| {
        let params = choices.values.iter().map(|it| [(name.clone(), it.clone())]);
        params.map(|it| with_params(defaults.clone(), &it.into()))
    });
    let all = [defaults.clone()].into_iter().chain(choices);
    let mut names = all.filter_map(|values| template.try_expand(&values).ok());
    let name = names.find(|it| SqlLevel::parse(it).is_none())?;
    let error = Diagnostic::new(template.place?, format!("`{name}` is not a level of SQL"));
    Some(error.help(suggest(&name, &SqlLevel::ALL.map(SqlLevel::name))))
}

/// Returns the options of the built-in client, and the arguments and variables of the programs that
/// run on clients' hosts.
fn client_templates(document: &Document) -> impl Iterator<Item = &Template> {
    let client = document.client.iter();
    let env = client
        .clone()
        .flat_map(|it| &it.env.0)
        .chain(&document.template_options.options.env.0);
    let commands = document.commands.0.iter().flat_map(|it| it.1.templates());
    client
        .flat_map(|it| &it.args.0)
        .chain(env.map(|it| &it.1))
        .chain(document.protocol.store.iter().flat_map(Store::templates))
        .chain(commands)
}

fn unused_params(document: &Document, kinds: &[NodeKind]) -> Vec<Diagnostic> {
    let is_used = |name: &str| {
        kinds
            .iter()
            .any(|it| it.uses(name, false) || it.uses(name, true))
            || client_templates(document).any(|it| it.uses(name))
            || document.has_command_with(name)
    };
    let in_requests = params_in(&document.http.write());
    let all = document
        .params
        .0
        .iter()
        .filter(|it| !in_requests.contains(&it.0));
    let unused = all.filter(|(name, _)| !is_used(&format!("param.{name}")));
    let errors = unused.map(|(name, choices)| {
        let error = Diagnostic::new(
            choices.place,
            format!("the parameter `{name}` has no effect"),
        );
        error.help(format!(
            "use `{{param.{name}}}` in `args`, `env`, `files`, a command or a request"
        ))
    });
    errors.collect()
}

/// Returns an error for each placeholder of an argument or variable that has no value.
pub(super) fn check_argument(
    template: &Template,
    values: &Values,
    role: Option<&str>,
) -> Vec<Diagnostic> {
    let context = role.map_or("here".to_string(), |role| format!("for the role `{role}`"));
    let errors = template
        .place
        .map(|place| check(template, place, values, &context));
    errors.unwrap_or_default()
}

fn check(
    template: &Template,
    place: SourceLocation,
    values: &Values,
    context: &str,
) -> Vec<Diagnostic> {
    let errors = template
        .placeholders()
        .filter_map(|name| match values.get(name) {
            Some(Ok(_)) => None,
            Some(Err(reason)) => {
                let message = format!("`{{{name}}}` has no value {context}: {reason}");
                let help = "give that port at the top level, or list one role with `{ROLE.peers}`";
                Some(Diagnostic::new(place, message).help(help))
            }
            None => {
                let known = values.keys().map(String::as_str);
                let similar = known.filter(|known| known.contains('.') == name.contains('.'));
                let help = suggest(name, &similar.collect::<Vec<_>>());
                let help = format!("write `{{{{{name}}}}}` for literal text, or else: {help}");
                let message = format!("there is no placeholder `{{{name}}}` {context}");
                Some(Diagnostic::new(place, message).help(help))
            }
        });
    errors.take(ERRORS_MAX).collect()
}

fn check_files(kind: &NodeKind, values: &Values) -> Vec<Diagnostic> {
    let mut errors = Vec::new();
    for (path, file) in &kind.files {
        if let Some(template) = file.template() {
            let role = kind
                .role
                .iter()
                .map(|role| format!(" of the role `{role}`"));
            let context = format!("in the file `{path}`{}", role.collect::<String>());
            errors.extend(check(template, file.place, values, &context));
        }
        let is_empty = file.template().is_some_and(|text| text.source().is_empty());
        let as_dir = format!("{path}/");
        if path.starts_with('/') != kind.container.image.is_some() {
            let (rule, help) = match kind.container.image {
                Some(_) => ("absolute in an image", "start it with `/`"),
                None => (
                    "relative to `/data`",
                    "use `mounts` or `volumes` for a file elsewhere",
                ),
            };
            let message = format!("the path `{path}` must be {rule}");
            errors.push(Diagnostic::new(file.place, message).help(help));
        } else if path.ends_with('/') && !is_empty {
            let error = Diagnostic::new(file.place, format!("`{path}` is a directory"));
            errors.push(error.help("write `''` as its value, or remove the final `/`"));
        } else if kind
            .files
            .iter()
            .any(|(other, _)| other.starts_with(&as_dir))
        {
            let message = format!("`{path}` is both a file and the directory of another file");
            errors.push(Diagnostic::new(file.place, message).help("rename one of them"));
        }
    }
    errors
}

/// Returns an error for each pattern of a leader change without a term, which checkers compare.
fn require_terms(kind: &NodeKind, protocol: &str) -> impl Iterator<Item = Diagnostic> {
    let patterns = kind.leadership.iter().flat_map(|roles| {
        let optional = roles.candidate.iter().chain(&roles.follower);
        optional.chain([&roles.leader])
    });
    patterns
        .filter(|pattern| !pattern.has_term())
        .filter_map(move |pattern| {
            let message =
                format!("with `protocol: {protocol}`, this pattern needs a group named `term`");
            Some(
                Diagnostic::new(pattern.place?, message)
                    .help(r"match the term with `(?<term>\d+)`"),
            )
        })
}
