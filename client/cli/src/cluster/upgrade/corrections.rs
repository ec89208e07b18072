//! The corrections of this release and the previous one, and the rules that say which definitions each can affect.
//!
//! The rules read definitions, not customers' data, so a match means that results can change. Keep
//! them in step with the releases' pages in `docs/production/upgrading`.

#[cfg(test)]
mod tests;

use super::saved_view::SavedPathView;
use serde_json::Value;
use sojourn_journey::customers::audience::parse_notice_type;
use sojourn_journey::customers::contact::message::has_subscribe_link;
use sojourn_journey::customers::contact::new_subscriber::NEW_SUBSCRIBER_TRIGGER;
use sojourn_journey::data::signal::REPLIED;
use sojourn_journey::executions::split::NEUTRAL_OUTCOME;
use sojourn_journey::language::action_kind::Destination;
use sojourn_journey::language::compiled::{CompiledJourney, Trigger};
use sojourn_journey::language::place::{Part, Place};
use sojourn_journey::language::recipient_group::RecipientGroup;
use sojourn_proto::v1;
use std::collections::BTreeSet;

/// The release that makes these corrections.
pub(super) const RELEASE_WITH_CORRECTIONS: &str = "0.6.0";
/// The command that prints that release's upgrade notes.
pub(super) const UPGRADE_NOTES_COMMAND: &str = "`sojourn docs production/upgrading/0.6.0`";
/// A cluster at this feature level already has all of them.
pub(super) const FEATURE_LEVEL_WITH_CORRECTIONS: u32 = 12;
/// The feature level of the previous release, whose corrections are also checked.
pub(super) const PREVIOUS_FEATURE_LEVEL: u32 = 11;

/// A change in behaviour. This release's come first, and within a release the most urgent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Correction {
    UnconfirmedSignUps,
    LastTopic,
    ConsentSignals,
    SameSecond,
    AwaitedActions,
    Totals,
    EmailExtras,
    LongBroadcasts,
    AccountSignals,
    EmailSignalTypes,
    JoinedAccounts,
    SampleLayout,
    ExitRules,
    QuietChanges,
    MessagesBetweenStages,
    ConfirmationEmails,
    EnrolledOptOuts,
    SplitFunnels,
    NeutralEnds,
    EmailRates,
    DeliveryFailures,
    MergedRepeats,
}

impl Correction {
    /// The feature level of the release that makes the correction.
    pub fn level(self) -> u32 {
        let of_previous_release = Self::JoinedAccounts..=Self::MergedRepeats;
        if of_previous_release.contains(&self) {
            PREVIOUS_FEATURE_LEVEL
        } else {
            FEATURE_LEVEL_WITH_CORRECTIONS
        }
    }

    /// The name in `--json` output.
    pub fn name(self) -> &'static str {
        match self {
            Self::SameSecond => "same_second",
            Self::AwaitedActions => "awaited_actions",
            Self::Totals => "totals",
            Self::EmailExtras => "email_extras",
            Self::LongBroadcasts => "long_broadcasts",
            Self::AccountSignals => "account_signals",
            Self::EmailSignalTypes => "email_signal_types",
            Self::JoinedAccounts => "joined_accounts",
            Self::SampleLayout => "sample_layout",
            Self::ExitRules => "exit_rules",
            Self::QuietChanges => "quiet_changes",
            Self::MessagesBetweenStages => "messages_between_stages",
            Self::ConfirmationEmails => "confirmation_emails",
            Self::EnrolledOptOuts => "enrolled_opt_outs",
            Self::SplitFunnels => "split_funnels",
            Self::NeutralEnds => "neutral_ends",
            Self::EmailRates => "email_rates",
            Self::DeliveryFailures => "delivery_failures",
            Self::MergedRepeats => "merged_repeats",
            Self::UnconfirmedSignUps => "unconfirmed_sign_ups",
            Self::LastTopic => "last_topic",
            Self::ConsentSignals => "consent_signals",
        }
    }

    /// What changes, and what to do about it.
    pub fn description(self) -> &'static str {
        match self {
            Self::SameSecond => {
                "With `reorder_within`, a signal that arrives early counts even if it has the same \
                 whole second as the one that starts its stage."
            }
            Self::AwaitedActions => {
                "After --finish, a journey with `reorder_within` uses the signals that occur while \
                 it waits for an action's result."
            }
            Self::Totals => {
                "With `reorder_within`, a signal of an entry type that arrives late counts \
                 towards the totals of the run that receives it, and no other."
            }
            Self::EmailExtras => {
                "An email's `attach`, `cc`, `bcc`, `calendar` and `track` are still ignored in this \
                 version, but apply once you publish an edit after --finish. Check them first."
            }
            Self::LongBroadcasts => {
                "After --finish, a broadcast can keep sending for more than 24 hours, and one that \
                 cannot send for a day is paused instead of dropped."
            }
            Self::AccountSignals => {
                "After --finish, a `signal` with `to: accounts` goes to the customer's accounts, \
                 or is skipped if they have none, instead of failing."
            }
            Self::EmailSignalTypes => {
                "`email.replied` and `email.subscription.started` are now built-in signal types. \
                 If your own signals with these names mean something else, rename them."
            }
            Self::JoinedAccounts => {
                "Merging two contacts no longer merges two accounts. After the restarts, run \
                 `sojourn identity joined` to find those that 0.4.0 merged."
            }
            Self::SampleLayout => {
                "Starter journeys no longer save a layout with the sender \"Acme Homes\". Edit the \
                 one that 0.4.0 saved, because the upgrade keeps it."
            }
            Self::ExitRules => {
                "An exit rule that reads `signal` and has no `on` is checked on every signal. Add \
                 `on` if it should test only some types."
            }
            Self::QuietChanges => {
                "After --finish, `joins` and `leaves` rules follow imports, merges and edits, \
                 including some earlier ones. This can move or end running executions."
            }
            Self::MessagesBetweenStages => {
                "`only_in_stage` also applies to the messages of a transition or of `leave`. \
                 Remove it there to keep the earlier behaviour."
            }
            Self::ConfirmationEmails => {
                "After --finish, a `subscribe:` email that follows a form's submission reaches \
                 people who have opted out, and is sent at most once a day unless it is required."
            }
            Self::EnrolledOptOuts => {
                "Enrolling a file in a journey that starts on `email.subscribed` rejects the \
                 people who have opted out."
            }
            Self::SplitFunnels => {
                "A split funnel counts a customer under each value of their first step, so its \
                 rows change. To group by a later step, set `split_at`."
            }
            Self::NeutralEnds => {
                "The outcome `neutral` no longer counts as a drop-off, also for past executions."
            }
            Self::EmailRates => {
                "After --finish, open and click rates leave out new emails that are sent without \
                 tracking."
            }
            Self::DeliveryFailures => {
                "After --finish, unedited hooks also record soft bounces, blocks and drops, so \
                 bounce rates can rise."
            }
            Self::MergedRepeats => {
                "Path Finder shows consecutive repeats of a step as one. To choose, set \"Merge \
                 repeats\" and save the view again."
            }
            Self::UnconfirmedSignUps => {
                "After --finish, people whom a form created get no broadcasts until they confirm \
                 or you record their consent, even after an order or an update from a CRM."
            }
            Self::ConsentSignals => {
                "After --finish, conditions on `customer.unsubscribed` are checked as soon as a \
                 customer subscribes or opts out, even if the signal has no attributes."
            }
            Self::LastTopic => {
                "After --finish, people whose only consent is that they confirmed some topics get \
                 no broadcasts once they have left all of them."
            }
        }
    }
}

fn applicable_corrections(candidates: &[(Correction, bool)]) -> Vec<Correction> {
    candidates.iter().filter(|(_, applies)| *applies).map(|(correction, _)| *correction).collect()
}

/// The corrections for a journey's version, whose source is `text`. A version that is not `in_use`
/// has only ended executions, which still appear in reports.
pub(super) fn corrections_for_journey(
    journey: &CompiledJourney,
    text: &str,
    in_use: bool,
) -> Vec<Correction> {
    let neutral_ends = (Correction::NeutralEnds, has_neutral_outcome(journey));
    if !in_use {
        return applicable_corrections(&[neutral_ends]);
    }

    let mut entry_types = journey.entry.iter().flat_map(|rule| &rule.on);
    let catches_up = journey.reorder_within.is_some();
    applicable_corrections(&[
        (Correction::ConsentSignals, journey.wakes_on_customer && reads_consent(text)),
        (Correction::SameSecond, catches_up),
        (Correction::AwaitedActions, catches_up && awaits_action_result(journey)),
        (Correction::Totals, catches_up && uses_entry_type_during_run(journey)),
        (Correction::EmailExtras, journey.actions().any(|action| action.options.has_extras)),
        (Correction::AccountSignals, signals_accounts(journey)),
        (Correction::EmailSignalTypes, listens_to_new_email_signal(journey)),
        (Correction::ExitRules, has_signal_exit_rule_without_types(journey)),
        (Correction::QuietChanges, !audiences_affected_by_quiet_changes(journey).is_empty()),
        (Correction::MessagesBetweenStages, has_only_in_stage_on_transition_or_leave(journey)),
        (Correction::ConfirmationEmails, has_subscribe_link(text)),
        (Correction::EnrolledOptOuts, entry_types.any(|kind| kind == "email.subscribed")),
        neutral_ends,
    ])
}

fn reads_consent(text: &str) -> bool {
    ["customer.unsubscribed", "customer.resubscribed_at"].iter().any(|name| text.contains(name))
}

fn signals_accounts(journey: &CompiledJourney) -> bool {
    journey.actions().any(|action| action.group == Some(RecipientGroup::Accounts))
}

fn listens_to_new_email_signal(journey: &CompiledJourney) -> bool {
    journey.listens.contains(REPLIED) || journey.listens.contains(NEW_SUBSCRIBER_TRIGGER)
}

fn awaits_action_result(journey: &CompiledJourney) -> bool {
    let mut awaited = journey.actions().filter(|action| action.awaited.is_some());
    awaited.any(|action| !action.kind.has_destination(Destination::Person))
}

/// Whether a total or a transition takes signals of an entry type.
fn uses_entry_type_during_run(journey: &CompiledJourney) -> bool {
    let mut entry_types = journey.entry.iter().flat_map(|rule| &rule.on);
    entry_types.any(|kind| {
        let mut totals = journey.variables.iter().filter(|variable| variable.is_total());
        let mut transitions = journey.stages.iter().flat_map(|stage| &stage.transitions);
        totals.any(|total| total.on.is_empty() || total.on.contains(kind))
            || transitions.any(|way| awaited_signal_types(&way.trigger).contains(kind))
    })
}

fn has_neutral_outcome(journey: &CompiledJourney) -> bool {
    let ends = journey.stages.iter().map(|stage| &stage.end);
    let exits = journey.exit.iter().map(|exit| &exit.outcome);
    ends.chain(exits).flatten().any(|outcome| outcome == NEUTRAL_OUTCOME)
}

fn has_signal_exit_rule_without_types(journey: &CompiledJourney) -> bool {
    let untyped = journey.exit.iter().filter(|exit| exit.on.is_empty());
    untyped.filter_map(|exit| exit.when.as_ref()).any(|when| when.reads_builtin("signal"))
}

fn has_only_in_stage_on_transition_or_leave(journey: &CompiledJourney) -> bool {
    journey.actions().any(|action| {
        let is_between_stages =
            matches!(Place::parse(&action.place).part, Part::Leave | Part::Transition(_));
        action.options.lapses_if_overtaken
            || (is_between_stages && action.options.only_in_stage == Some(false))
    })
}

/// The audiences whose quiet changes have a new effect on the journey's running executions.
pub(super) fn audiences_affected_by_quiet_changes(journey: &CompiledJourney) -> BTreeSet<&str> {
    // 0.4.0 already followed `exit: leaves`, but without running the stage's `leave` actions.
    let has_leave_actions = journey.stages.iter().any(|stage| !stage.leave.is_empty());
    let in_exits = journey
        .exit
        .iter()
        .flat_map(|exit| &exit.on)
        .filter_map(|kind| parse_notice_type(kind))
        .filter(|(_, is_join)| *is_join || has_leave_actions);

    let in_transitions = journey
        .stages
        .iter()
        .flat_map(|stage| &stage.transitions)
        .flat_map(|transition| awaited_signal_types(&transition.trigger))
        .filter_map(|kind| parse_notice_type(kind));
    in_exits.chain(in_transitions).map(|(audience, _)| audience).collect()
}

fn awaited_signal_types(trigger: &Trigger) -> &[String] {
    match trigger {
        Trigger::Any(kinds) | Trigger::All { kinds, .. } | Trigger::Sequence { kinds, .. } => kinds,
        _ => &[],
    }
}

/// The corrections for a card in a dashboard's JSON. `neutral_journeys` can end as `neutral`.
pub(super) fn corrections_for_card(
    card: &Value,
    neutral_journeys: &BTreeSet<String>,
) -> Vec<Correction> {
    let has_neutral_ends =
        card["stages_of"].as_str().is_some_and(|journey| neutral_journeys.contains(journey));
    applicable_corrections(&[
        (Correction::SplitFunnels, is_funnel_split_at_first_step(card)),
        (Correction::NeutralEnds, has_neutral_ends && counts_drop_offs(card)),
        (Correction::EmailRates, uses_email_opens_or_clicks(card)),
    ])
}

/// The corrections for the saved view with this address in the console.
pub(super) fn corrections_for_view(
    address: &str,
    neutral_journeys: &BTreeSet<String>,
) -> Vec<Correction> {
    let Some(view) = SavedPathView::parse(address) else { return Vec::new() };
    let mut corrections = corrections_for_card(&view.to_card(), neutral_journeys);
    corrections.extend(
        view.can_merge_repeats_differently_from_source().then_some(Correction::MergedRepeats),
    );
    corrections
}

fn is_funnel_split_at_first_step(card: &Value) -> bool {
    let can_vary_within_a_path = card["split"].as_str().is_some_and(|split| {
        !["version", "first", "last"].contains(&split)
            && !split.starts_with("customer.")
            && !split.starts_with("group.")
    });
    let step = &card["split_at"];
    let is_first_step = step.is_null() || *step == "first" || *step == 1;
    card["type"] == "funnel" && can_vary_within_a_path && is_first_step
}

fn counts_drop_offs(card: &Value) -> bool {
    let terms = card["terms"].as_object().into_iter().flat_map(|terms| terms.values());
    let has_metric = terms.chain([card]).any(|term| term["metric"] == "drop_offs");
    has_metric || card["type"] == "funnel" || contains_any_key_or_string(&card["filter"], &["lost"])
}

fn uses_email_opens_or_clicks(card: &Value) -> bool {
    card["type"] == "emails"
        || (card["messages"] == true
            && contains_any_key_or_string(card, &["event.opened", "event.clicked"]))
}

/// Whether one of the names is a key or a string anywhere in the value.
fn contains_any_key_or_string(value: &Value, names: &[&str]) -> bool {
    match value {
        Value::String(text) => names.contains(&text.as_str()),
        Value::Array(items) => items.iter().any(|item| contains_any_key_or_string(item, names)),
        Value::Object(entries) => entries.iter().any(|(key, item)| {
            names.contains(&key.as_str()) || contains_any_key_or_string(item, names)
        }),
        _ => false,
    }
}

pub(super) fn corrections_for_template(template: &v1::Template) -> Vec<Correction> {
    let has_sample_sender = template.text.lines().any(|line| line == "From: Acme Homes");
    applicable_corrections(&[
        (Correction::SampleLayout, template.is_layout && has_sample_sender),
        (Correction::ConfirmationEmails, has_subscribe_link(&template.text)),
    ])
}

pub(super) fn corrections_for_integration(integration: &v1::Integration) -> Vec<Correction> {
    let Some(preset) = integration.preset.as_ref().filter(|_| integration.incoming) else {
        return Vec::new();
    };

    let name = preset.name.as_str();
    let merges_contacts = matches!(name, "hubspot" | "shopify" | "zendesk" | "zoho_crm");
    let reports_deliveries =
        matches!(name, "amazon_ses" | "mailgun" | "postmark" | "sendgrid" | "twilio");
    applicable_corrections(&[
        (Correction::JoinedAccounts, merges_contacts),
        (Correction::DeliveryFailures, reports_deliveries),
    ])
}

pub(super) fn correction_for_broadcast(broadcast: &v1::Broadcast) -> Option<Correction> {
    use v1::BroadcastState::{Paused, Scheduled, Sending};
    matches!(broadcast.state(), Scheduled | Sending | Paused).then_some(Correction::LongBroadcasts)
}
