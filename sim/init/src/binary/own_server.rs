//! Writes the project for tests that start their own server.

use super::{
    FILES,
    backing::Backing,
    command::{Command, relative},
    fill, flow_map,
    line::Line,
    quote, scenarios,
};
use crate::{
    Error,
    files::{File, reject_existing, resolve, write_files},
    next_steps::change_dir,
};
use std::path::Path;

const TEMPLATE: &str = include_str!("../../template/binary/own-server.yaml");

const IDLE_NODE: &str = "\
# Every system has a node. This one only waits, and a service that the tests need can replace it.
nodes:
  idle: { count: 1, binary: sleep, args: [infinity] }
";

/// Tests that start their own server.
pub struct OwnServer<'t> {
    /// Their command line.
    pub test: &'t str,
    /// The directory in which that works.
    pub working_dir: &'t Path,
    /// The date on which runs start, as `YYYY-MM-DD`.
    pub date: String,
    /// Their database and its preparation.
    pub backing: Backing,
}

impl OwnServer<'_> {
    /// Returns the keys of the command `line`, or the problem with it.
    fn keys(&self, root: &Path, line: &str, phase: &str) -> Result<String, String> {
        let line = Line::parse(line)?;
        let program = Command::of_line(root, self.working_dir, &line)?.binary;
        // Paths need no translation, because the command starts in a copy of its directory.
        let args = line
            .args
            .iter()
            .map(|it| it.replace('{', "{{").replace('}', "}}"));
        let run = Vec::from_iter([program].into_iter().chain(args).map(|it| quote(&it)));
        let workdir = relative(
            root,
            &resolve(self.working_dir).map_err(|it| it.to_string())?,
        );
        let env = flow_map([self.backing.variables(), line.env].concat());
        Ok(format!(
            "    run: [{}]\n    workdir: {}\n    env: {env}\n    phase: {phase}\n    timeout: 1h\n",
            run.join(", "),
            quote(&workdir.to_string_lossy()),
        ))
    }

    /// Writes `squall.toml`, a system file and a scenario into `dir`. Returns a summary for the user.
    ///
    /// # Errors
    /// As for [`create_for_binary`](crate::create_for_binary).
    pub fn create(&self, dir: &Path) -> Result<String, Error> {
        let (root, mut commands) = (resolve(dir)?, String::new());
        if let Some(line) = &self.backing.prepare {
            let keys = self.keys(&root, line, "before");
            commands = format!("  prepare:\n{}", keys.map_err(Error::InvalidPreparation)?);
        }
        let keys = self.keys(&root, self.test, "serial");
        commands += &format!("  test:\n{}", keys.map_err(Error::InvalidTest)?);
        let nodes = match self.backing.database {
            Some(database) => format!("nodes:\n{}", database.role(false)?),
            None => IDLE_NODE.to_string(),
        };
        let value = |placeholder: &str| match placeholder {
            "NAME" => Some(quote(&super::command::name_of(&root))),
            "NODES" => Some(nodes.clone()),
            "DATE" => Some(quote(&self.date)),
            "CLIENTS" => Some(commands.trim_end().to_string()),
            other => scenarios::value(other, None, false, true),
        };
        let all = [FILES[0], ("system.yaml", TEMPLATE), scenarios::REQUESTS];
        let files = all.map(|(name, template)| File {
            path: root.join(name),
            contents: fill(template, &value),
        });
        reject_existing(&files)?;
        write_files(files.iter())?;
        Ok(format!(
            "Wrote {} to {}\nThe tests must start their server, and reach it through a socket. Then:\n\
             {}    squall sweep    # sends their requests in pairs\n\
             After a failure, use `squall replay` and `squall keep`.",
            all.map(|it| it.0).join(", "),
            root.display(),
            change_dir(dir)
        ))
    }
}
