//! Counts and comparisons across executions.

pub mod conformance;
pub mod experiment;
pub mod goal;
pub mod marks;
pub mod tally;
