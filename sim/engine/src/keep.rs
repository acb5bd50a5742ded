//! Saves a failing plan as a regression test. Every sweep runs these tests first.

use crate::{
    Error, Systems,
    artifacts::smallest_plan_path,
    build_info, input,
    scaffold::is_valid_name,
    scenario::load_plan,
    violation::{Selection, find_failure},
};
use squall_scenario::Expect;
use std::{
    fs,
    path::{Path, PathBuf},
};

/// Options for [`keep`].
#[derive(Clone, Debug)]
pub struct KeepOptions {
    /// The regression's name. By default it is the scenario's name and the seed.
    pub name: Option<String>,
    /// The directory in which the regression is saved.
    pub dir: PathBuf,
}

impl Default for KeepOptions {
    fn default() -> KeepOptions {
        KeepOptions {
            name: None,
            dir: PathBuf::from("scenarios/regressions"),
        }
    }
}

/// Saves the plan at `path` as a regression test, and returns the new file's path.
///
/// `path` is a plan file or a saved run. For a saved run, the shrunk plan is used if there is one.
/// The plan is run once, and must fail. If the plan enables a planted bug, the test expects that
/// failure. Otherwise the test expects a valid run, and so fails until the real bug is fixed.
///
/// ```no_run
/// use squall_engine::{Error, Systems, keep::{KeepOptions, keep}};
/// use std::path::{Path, PathBuf};
///
/// fn add_regression(saved_run: &Path, systems: &Systems) -> Result<PathBuf, Error> {
///     let name = Some("stale-read".to_string());
///     keep(saved_run, &KeepOptions { name, ..Default::default() }, systems)
/// }
/// ```
pub fn keep(path: &Path, options: &KeepOptions, systems: &Systems) -> Result<PathBuf, Error> {
    let path = smallest_plan_path(path)?;
    let plan = load_plan(&path, systems)?;
    let default_name = || format!("{}-{}", plan.name, plan.seed.as_deref().unwrap_or("plan"));
    let name = options.name.clone().unwrap_or_else(default_name);
    if !is_valid_name(&name) {
        return Err(Error::InvalidName { name });
    }
    let Some((failure, _)) = find_failure(&plan, Selection::Primary, systems)? else {
        return Err(Error::DoesNotFail {
            name: path.display().to_string(),
            operation: "keep",
        });
    };

    let source = input::read(&path)?;
    let comments = source.lines().take_while(|line| line.starts_with('#'));
    let mut text: String = comments.map(|line| format!("{line}\n")).collect();
    text += &format!(
        "# Saved from `{}`, seed {}, found at commit {}.\n",
        plan.name,
        plan.seed.as_deref().unwrap_or_default(),
        build_info::current().commit
    );
    let out = options.dir.join(format!("{name}.yaml"));
    let mut regression = plan.into_scenario();
    regression.name = name;
    regression.expect = if regression.bugs.is_empty() {
        Expect::Valid
    } else {
        Expect::Violation {
            checker: failure.violation.checker,
            within_seeds: 1,
        }
    };
    text += &regression.to_yaml_text();

    fs::create_dir_all(&options.dir).map_err(Error::io(&options.dir))?;
    if out.exists() {
        return Err(Error::RegressionExists { path: out });
    }
    fs::write(&out, text).map_err(Error::io(&out))?;
    Ok(out)
}
