//! Scenarios that must get a particular verdict, and the reason given for it.
