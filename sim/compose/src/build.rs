//! Gives the commands with which Docker provides the images of services.

use crate::{
    read::{Project, clean},
    words,
};

impl Project {
    /// Returns the shell command that builds those of `services` that have `build`, if any has.
    pub fn build_command(&self, services: &[&str]) -> Option<String> {
        let built = services
            .iter()
            .filter_map(|it| self.declared("services", it).ok());
        let built = Vec::from_iter(built.filter(|it| it.get("build").is_some()));
        let mut command = String::new();
        // Such an image is named after the project, and so after a directory that may have been renamed.
        if self.has_given_name && built.iter().any(|it| it.get("image").is_none()) {
            command = format!("COMPOSE_PROJECT_NAME={} ", self.name);
        }
        command += "docker compose";
        for (option, paths) in [
            ("-f", &self.sources.files),
            ("--env-file", &self.sources.env_files),
        ] {
            for path in paths {
                command += &format!(" {option} {}", words::quote(&clean(path).to_string_lossy()));
            }
        }
        let names = String::from_iter(built.iter().map(|it| format!(" {}", words::quote(&it.key))));
        (!built.is_empty()).then(|| format!("{command} build{names}"))
    }
}

/// Returns the shell command that downloads `image`.
pub fn pull_command(image: &str) -> String {
    format!("docker pull {}", words::quote(image))
}
