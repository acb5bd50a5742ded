//! Commands that are printed for a project.
