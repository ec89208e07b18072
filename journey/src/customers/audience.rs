//! Audiences: saved conditions that customers join and leave by themselves.
//!
//! A customer's record holds their [`Memberships`], including the time at which each one will
//! change without any input. The caller keeps a record up to date with three steps, all on a
//! workspace's [`Audiences`]:
//!
//! 1. [`Audiences::catch_up`] before an input, and at the record's [due time](Memberships::due).
//! 2. [`crate::customers::plan::plan`] for a signal, or [`Audiences::merge`] for a merge.
//! 3. [`Audiences::take_notice`] at the due time, for the signals that tell journeys about a
//!    change.

mod dates;
mod definition;
mod departure;
mod explain;
mod fill;
mod forecast;
mod index;
mod measure;
mod merge;
mod notice;
mod record;
mod update;

pub use dates::*;
pub(crate) use definition::Options;
pub use definition::{Audience, is_valid_name};
pub use departure::{Departure, DepartureKind};
pub use explain::{Explanation, Verdict};
pub use fill::Fill;
pub use index::{Audiences, MAX_AUDIENCES, MAX_MEASURES, Saved};
pub(crate) use measure::MeasureKind;
pub use measure::{Measure, Reading, Tally};
pub use notice::{LATEST_NOTICE, SOURCE, joined, left, notice_of};
pub use record::{ArmedDate, Cause, Key, Membership, Memberships, Record};
pub use update::is_recent;
