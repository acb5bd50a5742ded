//! Every command that Squall prints must run and reproduce its failure.
