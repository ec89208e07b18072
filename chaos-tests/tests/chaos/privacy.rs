//! Exporting and erasing a person's data, and retention.

pub mod erasure;
mod erasure_by_address;
mod erasure_from_file;
mod erasure_marker;
mod erasure_matching;
pub mod growth;
mod households;
mod inactive_customers;
mod private_data;
mod requests;
mod retention;
