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
mod explain;
mod fill;
mod forecast;
mod held;
mod index;
mod measure;
mod merge;
mod notice;
mod quiet;
mod record;
mod subscriptions;
mod update;

pub use dates::*;
pub(crate) use definition::AudienceOptions;
pub use definition::{Audience, is_valid_name};
pub use explain::{MembershipExplanation, MembershipVerdict};
pub use fill::TallyBackfill;
pub use index::{Audiences, MAX_AUDIENCES, MAX_MEASURES, SavedAudience};
pub(crate) use measure::MeasureKind;
pub use measure::{GapAssumption, Measure, Tally};
pub use notice::{
    MAX_NOTICE_DELAY, NOTICE_SOURCE, joined_signal_type, left_signal_type, parse_notice_type,
};
pub use quiet::{QuietChange, QuietChangeTiming};
pub use record::{ArmedDate, AudienceKey, ChangeCause, Membership, MembershipRecord, Memberships};
pub use subscriptions::{
    NEWSLETTER_KEY, SubscriptionSource, TopicSubscription, TopicSubscriptions,
};
pub use update::is_recent;
pub(crate) use update::reveals_old_order;
