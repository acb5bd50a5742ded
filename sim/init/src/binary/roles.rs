//! Writes the roles of a service, with its database and the command that prepares its data.

use super::{Service, backing::Backing, command::Command, line::Line, quote};
use crate::Error;
use std::path::Path;

/// The parts of a system file that depend on its [`Backing`].
#[derive(Default)]
pub(super) struct Roles {
    /// The key `nodes`, or nothing if the scenarios give the number of nodes.
    pub(super) section: String,
    pub(super) has_database: bool,
    /// The variables of all nodes.
    pub(super) env: Vec<(String, String)>,
}

impl Roles {
    /// Describes `service`, whose `command` gets the mounts that the preparation needs.
    pub(super) fn of(
        root: &Path,
        service: &Service,
        command: &mut Command,
        backing: &Backing,
    ) -> Result<Roles, Error> {
        let (mut env, mut prepare) = (backing.variables(), None);
        if let Some(line) = &backing.prepare {
            let line = Line::parse(&backing.relocate(line)).map_err(Error::InvalidPreparation)?;
            let other = command
                .beside(root, &line)
                .map_err(Error::InvalidPreparation)?;
            let args = Vec::from_iter(other.args.iter().map(|it| quote(it)));
            prepare = Some((quote(&other.binary), args));
            env.extend(line.env);
        }
        if !backing.needs_role && backing.database.is_none() && prepare.is_none() {
            return Ok(Roles::default());
        }
        let mut app = format!("count: {}", service.nodes);
        let mut others = String::new();
        match (backing.database, prepare) {
            (None, None) => {}
            (None, Some((program, args))) => {
                app += &format!(
                    ", prepare: {{ run: [{}] }}",
                    [vec![program], args].concat().join(", ")
                );
            }
            (Some(database), prepare) => {
                let mut dependency = database.dependency();
                others = database.role(true)?;
                if let Some((program, args)) = prepare {
                    others += &format!(
                        "  prepare: {{ count: 1, job: true, depends_on: {dependency}, binary: {program}, args: [{}] }}\n",
                        args.join(", ")
                    );
                    dependency = "{ prepare: completed }".to_string();
                }
                app += &format!(", depends_on: {dependency}");
            }
        }
        let section = format!(
            "# The kinds of node. Each inherits the keys above, and others reach it by its name.\n\
             nodes:\n  app: {{ {app} }}\n{others}"
        );
        Ok(Roles {
            section,
            has_database: backing.database.is_some(),
            env,
        })
    }
}
