//! Reads text files as people and tools write them.
