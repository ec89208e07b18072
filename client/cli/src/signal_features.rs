//! The cluster features that a signal needs.

use sojourn_journey::feature::Feature;
use sojourn_sdk::Signal;

/// The features that a signal's fields need, each with its purpose. Earlier servers ignore these
/// fields.
pub(super) fn required_features(signal: &Signal) -> Vec<(Feature, &'static str)> {
    let mut features = Vec::new();
    if signal.wire.edit_lists {
        features.push((Feature::Tags, "edit lists"));
    }
    if !signal.wire.member_of.is_empty() {
        features.push((Feature::AccountMembers, "record memberships"));
    }
    features
}
