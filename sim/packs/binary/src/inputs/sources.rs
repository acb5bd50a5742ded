//! Finds the exact list of a program's sources, in its debug information and in its build tool's files.

use squall_supervisor::{SourceList, recorded_sources};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// Returns the existing sources of `program` below `root`. All paths are canonical.
pub(super) fn of(program: &Path, root: &Path) -> SourceList {
    let listed = of_build_tool(program).unwrap_or_default();
    let listed = listed.into_iter().map(|source| (source, None));
    let mut sources = SourceList::new();
    for (source, md5) in recorded_sources(program).into_iter().chain(listed) {
        // A build script may depend on the name of the branch, which is not code.
        let is_own = |source: &PathBuf| {
            source.starts_with(root) && source.is_file() && !source.iter().any(|it| it == ".git")
        };
        if let Some(source) = source.canonicalize().ok().filter(is_own) {
            let known = sources.entry(source).or_default();
            *known = known.or(md5);
        }
    }
    sources
}

/// Returns the prerequisites of `program` in the Make rules that Cargo or `cc -MD` writes beside it.
fn of_build_tool(program: &Path) -> Option<Vec<PathBuf>> {
    let rules = fs::read_to_string(program.with_extension("d")).ok()?;
    prerequisites(&rules, program)
}

fn prerequisites(rules: &str, program: &Path) -> Option<Vec<PathBuf>> {
    // No path has a NUL, so it can stand for an escaped space.
    let rules = rules.replace("\\\n", " ").replace("\\ ", "\0");
    let path = |word: &str| PathBuf::from(word.replace('\0', " "));
    rules.lines().find_map(|rule| {
        let (target, sources) = rule.split_once(": ")?;
        let target = path(target.trim_start_matches("./"));
        // Relative paths start at the directory of the build, which a relative target reveals.
        let build_dir = if target.is_relative() {
            let mut dirs = program.ancestors();
            dirs.find(|dir| dir.join(&target) == program)?
        } else if target.canonicalize().is_ok_and(|it| it == program) {
            Path::new("")
        } else {
            return None;
        };
        let sources = sources.split_whitespace();
        let sources = sources.map(|word| build_dir.join(path(word)));
        Some(sources.filter(|source| source.is_absolute()).collect())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_rule_for_the_program_lists_its_sources() {
        let dir = tempfile::tempdir().unwrap();
        let top = dir.path().canonicalize().unwrap();
        let program = top.join("out/app");
        fs::create_dir(top.join("out")).unwrap();
        fs::write(&program, "").unwrap();
        let of = |rules: &str| prerequisites(rules, &program);

        let expected = ["a.c", "my dir/b.h"].map(|name| top.join(name));
        let relative = "other: c.c\n./out/app: a.c \\\n my\\ dir/b.h\n";
        assert_eq!(of(relative).unwrap(), expected);
        let absolute = format!("{}: /src/main.rs lib.rs\n", program.display());
        assert_eq!(of(&absolute).unwrap(), [Path::new("/src/main.rs")]);
        assert_eq!(of("app.o: a.c\n/elsewhere/out/app: /a.c\n"), None);
    }
}
