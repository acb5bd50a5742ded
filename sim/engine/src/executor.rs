//! Runs plans for every command.
