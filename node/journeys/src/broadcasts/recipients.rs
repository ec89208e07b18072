//! Checks a new broadcast's recipients: that there are not too many, that there is at least one, and
//! that nobody is left out only because an upgrade changed the default.

use crate::batches::{BatchesService, reach};
use sojourn_engine::catalog::CatalogState;
use sojourn_journey::customers::contact::permission::MissingConsent;
use sojourn_node_runtime::errors::with_reason;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{CatalogBroadcast, CountMembers};
use sojourn_proto::v1::{AudienceReach, BroadcastRefusal};
use tonic::{Code, Status};

const NO_RECIPIENTS: &str = "no_recipients";
const CONSENT_UNDECIDED: &str = "consent_undecided";

const RECORD_CONSENT: &str =
    "If they agreed elsewhere, record that with `sojourn customer record-consent`.";

/// Fails if the broadcast has too many members, or has a [`refusal`].
pub(super) async fn check(
    api: &BatchesService,
    call: &CallContext,
    state: &CatalogState,
    broadcast: &CatalogBroadcast,
) -> Result<(), Status> {
    let wanted = CountMembers { urgent: true, ..reach::broadcast_request(state, broadcast)? };

    // One recipient is usually enough, which spares a large audience a full review.
    let needs_review = broadcast.strict_consent
        && (is_consent_undecided(state, &broadcast.workspace)
            || !reach::sample_reaches_anyone(api, call, &wanted).await?);
    if !needs_review {
        return reach::check_recipient_limit(api, call, wanted, broadcast.at_most).await;
    }

    let reach = reach::count(api, call, wanted.clone()).await?;
    reach::check_member_count(&wanted, reach.members, broadcast.at_most)?;
    match refusal(state, broadcast, &reach) {
        Some(why) => Err(with_reason(Code::FailedPrecondition, &why.code, why.message)),
        None => Ok(()),
    }
}

/// Why a new broadcast with this reach cannot be sent.
pub(super) fn refusal(
    state: &CatalogState,
    broadcast: &CatalogBroadcast,
    reach: &AudienceReach,
) -> Option<BroadcastRefusal> {
    if !broadcast.strict_consent {
        return None;
    }

    // An empty audience may fill up with anyone before a scheduled broadcast starts.
    let may_fill_up = reach.members == 0 && broadcast.starts_at > broadcast.created_at;
    let never_asked = count_excluded(reach, MissingConsent::NeverAsked.code());
    let may_do_less = never_asked > 0 || may_fill_up;

    let (code, message) = if may_do_less && is_consent_undecided(state, &broadcast.workspace) {
        (CONSENT_UNDECIDED, describe_undecided_consent(never_asked, reach.members))
    } else if reach.reached == 0 && !may_fill_up {
        (NO_RECIPIENTS, describe_no_recipients(reach))
    } else {
        return None;
    };
    Some(BroadcastRefusal { code: code.to_owned(), message })
}

/// Whether a workspace sent broadcasts to people who were never asked until it was upgraded, and
/// has not said since whether it still wants to.
fn is_consent_undecided(state: &CatalogState, space: &str) -> bool {
    let has_no_choice = || {
        let policy = state.contact_policy(space);
        policy.is_ok_and(|policy| policy.is_none_or(|policy| policy.require_consent.is_none()))
    };
    state.workspaces_before_consent_default.contains(space) && has_no_choice()
}

fn count_excluded(reach: &AudienceReach, code: &str) -> u64 {
    reach.excluded.iter().filter(|one| one.code == code).map(|one| one.count).sum()
}

fn describe_undecided_consent(never_asked: u64, members: u64) -> String {
    let how_many = match members {
        0 => "it has no members yet".to_owned(),
        _ => format!("{never_asked} of {members}"),
    };
    format!(
        "since the upgrade, broadcasts go only to subscribers, so this one would leave out members \
         who were never asked ({how_many}). {RECORD_CONSENT} Otherwise, save \
         `require_consent: broadcasts` in the contact policy to leave them out, or \
         `require_consent: none` to include them"
    )
}

fn describe_no_recipients(reach: &AudienceReach) -> String {
    if reach.members == 0 {
        return "the broadcast would reach nobody, because it has no members; choose other recipients"
            .to_owned();
    }

    let reasons = reach.excluded.iter().map(|one| format!("{}: {}", one.reason, one.count));
    let reasons = Vec::from_iter(reasons).join("; ");
    let remedy = if count_excluded(reach, MissingConsent::NeverAsked.code()) > 0 {
        format!(
            "{RECORD_CONSENT} To send without consent, save `require_consent: none` in the \
             contact policy"
        )
    } else if count_excluded(reach, "no_relay") > 0 {
        "Set up a relay with `sojourn relay put`".to_owned()
    } else {
        "Remove the cause, or choose other recipients".to_owned()
    };
    format!("the broadcast would reach nobody ({reasons}). {remedy}")
}
