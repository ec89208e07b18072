//! Deterministic bucketing of customers, for split groups and gradual rollouts.

use crate::data::identifier::hash_of;
use crate::data::signal::Identifier;

/// The number of buckets. One percent is 100 of them.
pub const DRAW_BUCKETS: u32 = 10_000;

/// A customer's bucket, below [`DRAW_BUCKETS`]. It depends only on the arguments, and is
/// independent for each `name`.
///
/// ```
/// use sojourn_journey::data::draw::draw;
/// use sojourn_journey::data::signal::Identifier;
///
/// let customer = Identifier::new("crm_id", "4711").unwrap();
/// assert_eq!(draw("default", "trial", "offer", &customer), 4808);
/// ```
pub fn draw(workspace: &str, journey: &str, name: &str, customer: &Identifier) -> u32 {
    let hash = hash_of(&[workspace, journey, name, &customer.name, &customer.value]);
    (hash % u64::from(DRAW_BUCKETS)) as u32
}

/// Whether a customer is among the `percent` who get this version of a journey. Raising the
/// percentage only adds customers.
pub fn is_in_share(
    workspace: &str,
    journey: &str,
    version: u32,
    customer: &Identifier,
    percent: u32,
) -> bool {
    let drawn = draw(workspace, journey, &format!("version/{version}"), customer);
    drawn / (DRAW_BUCKETS / 100) < percent
}
