//! Customer records, identifiers, merges and audiences.

mod account_lists;
mod attributes;
mod audience_entries;
mod audiences;
mod enrolment;
mod identifiers;
mod import;
mod import_columns;
mod indexes;
mod list;
mod list_rules;
pub mod merges;
mod merges_under_load;
mod tags;
