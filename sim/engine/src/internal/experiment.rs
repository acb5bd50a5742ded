//! The results of experiments.
