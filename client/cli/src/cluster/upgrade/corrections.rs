//! What behaves differently once the upgrade is finished, and which definitions each change can
//! affect.
//!
//! The rules read definitions and not customers' data, so a match means that results can change.
//! Keep them in step with the changelog's table of upgrade steps.

use serde::Serialize;
use sojourn_formats::presets::{Files, PROFILES_SETTING};
use sojourn_journey::customers::contact::addressed::is_written_to_customer;
use sojourn_journey::language::action_kind::Destination;
use sojourn_journey::language::compiled::{Action, CompiledJourney, Trigger};
use sojourn_journey::limits::DEFAULT_STALE_AFTER;
use sojourn_proto::v1;

/// A change in behaviour, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Correction {
    BroadcastConsent,
    BroadcastTopics,
    OnePerAddress,
    WebhookMessages,
    AnsweredMessages,
    CatchingUp,
    PassedStages,
    RequiredEmail,
    IntegrationDefaults,
    GoalResults,
    MemberValues,
    EmailSignals,
    VisitorText,
    ContinuousBackup,
}

impl Correction {
    /// What changes, and what to do about it.
    pub fn description(self) -> &'static str {
        match self {
            Self::BroadcastConsent => {
                "A new broadcast is refused if some of its readers were never asked. Record their \
                 consent with `customer record-consent`, or save `require_consent` in the contact \
                 policy. Scheduled broadcasts do not change."
            }
            Self::BroadcastTopics => {
                "A new broadcast needs `--topic`, or `--no-topic`, which skips only the readers \
                 who have left every topic."
            }
            Self::OnePerAddress => {
                "A new broadcast sends one email to each address, unless you add `--per-customer`."
            }
            Self::WebhookMessages => {
                "A request whose recipient is the customer's address is a message, so opt-outs \
                 apply, also to pending requests. Mark login codes `required`."
            }
            Self::AnsweredMessages => {
                "A new message that is due because the customer had not acted is withdrawn if they \
                 act while it waits."
            }
            Self::CatchingUp => {
                "A journey catches up on signals that arrive out of order, for seven days. If your \
                 senders' times are wrong, publish `reorder_within: off` after --finish."
            }
            Self::PassedStages => {
                "A stage that catching up passes sends its messages, apart from demands that a \
                 later signal answers. `only_in_stage: true` withholds any other."
            }
            Self::RequiredEmail => {
                "There is no relay, so a required email waits three days and then raises an \
                 incident, instead of being skipped."
            }
            Self::IntegrationDefaults => {
                "`protect_addresses` and `profiles` are on, although the integration was created \
                 without them. Set them to false if the application owns the addresses, or \
                 if names must stay."
            }
            Self::GoalResults => {
                "A goal's rate and revenue are unavailable from the restart until you finish. Then \
                 revenue is that of the paid orders that the journey's emails earned, after \
                 refunds, so expect lower figures. See `sojourn docs measure/revenue`."
            }
            Self::MemberValues => {
                "An email to members carries only the account's values that it reads, and members' \
                 timelines and exports show none."
            }
            Self::EmailSignals => {
                "Once you publish an edit, another journey's email no longer ends a wait, and a \
                 signal about an email sets only the variables that name it in `on`."
            }
            Self::VisitorText => {
                "An edit is refused while an email repeats a form's field to an unconfirmed \
                 address. The live version keeps running."
            }
            Self::ContinuousBackup => {
                "Continuous backup starts, with a new backup. Set `backup.continuous = false` if \
                 your storage is metered."
            }
        }
    }
}

/// The corrections that apply to a version's running executions.
pub(super) fn for_version_in_use(journey: &CompiledJourney, has_relay: bool) -> Vec<Correction> {
    let is_email = |action: &Action| action.kind.has_destination(Destination::Relay);
    let is_message = |action: &Action| is_email(action) || is_written_to_customer(action);
    let has_action = |test: &dyn Fn(&Action) -> bool| journey.actions().any(test);

    let sends_messages = has_action(&is_message);
    let sends_by_webhook =
        has_action(&|one| !is_email(one) && is_message(one) && !one.options.required);
    let sends_required_email = has_action(&|one| is_email(one) && one.options.required);
    let has_window = journey.stale_after != DEFAULT_STALE_AFTER;

    matching([
        (Correction::WebhookMessages, sends_by_webhook),
        (Correction::AnsweredMessages, journey.may_have_demands()),
        (Correction::CatchingUp, !has_window && waits_for_customer(journey)),
        (Correction::PassedStages, has_window && sends_messages),
        (Correction::RequiredEmail, sends_required_email && !has_relay),
        (Correction::GoalResults, journey.signal_goal.is_some()),
        (Correction::MemberValues, journey.member_journey.is_some()),
    ])
}

/// Whether anything but the passing of time can move an execution.
fn waits_for_customer(journey: &CompiledJourney) -> bool {
    let is_delay = |trigger: &Trigger| matches!(trigger, Trigger::After(_) | Trigger::At(_));
    let mut transitions = journey.stages.iter().flat_map(|stage| &stage.transitions);
    !journey.exit.is_empty() || transitions.any(|one| one.when.is_some() || !is_delay(&one.trigger))
}

/// The corrections that apply when the live version is next edited. `problems` are the server's
/// findings about its text.
pub(super) fn for_next_edit(
    journey: &CompiledJourney,
    problems: &[v1::Problem],
) -> Vec<Correction> {
    let uses_email_signals = !journey.waits_for_own_emails().is_empty()
        || !journey.variables_closed_to_email_signals().is_empty();
    let repeats_visitors = problems.iter().any(|one| one.message.contains("a visitor can type"));

    matching([
        (Correction::EmailSignals, uses_email_signals),
        (Correction::VisitorText, repeats_visitors),
    ])
}

/// The corrections that would apply if this broadcast were sent again.
pub(super) fn for_broadcast(content: &v1::BroadcastContent, has_topics: bool) -> Vec<Correction> {
    matching([
        (Correction::BroadcastTopics, has_topics && content.topic.is_empty()),
        (Correction::OnePerAddress, !content.once_per_address),
    ])
}

/// Whether an integration leaves profiles or the protection of addresses to an old default. `hook`
/// is its hook's document.
pub(super) fn affects_integration(integration: &v1::Integration, hook: &str) -> bool {
    let preset = integration.preset.clone().unwrap_or_default();
    let is_edited = integration.overrides.as_ref().is_some_and(|edits| edits.hook.is_some());
    if preset.custom || is_edited {
        return false;
    }

    let is_unset = |name: &str| !integration.settings.contains_key(name);
    let profiles = preset.settings.iter().find(|setting| setting.name == PROFILES_SETTING);
    let had_profiles = profiles.is_some_and(|setting| setting.default() == "true");
    let gets_profiles =
        Files::built_in().any(|(name, files)| name == preset.name && files.has_profile_rules());
    let installed = Files { hook: hook.to_owned(), ..Files::default() };

    (is_unset(PROFILES_SETTING) && gets_profiles && !had_profiles)
        || (is_unset("protect_addresses") && installed.lacks_default_protection())
}

fn matching<const N: usize>(rules: [(Correction, bool); N]) -> Vec<Correction> {
    rules.into_iter().filter_map(|(correction, applies)| applies.then_some(correction)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use Correction::{AnsweredMessages, CatchingUp, PassedStages, RequiredEmail, WebhookMessages};
    use sojourn_journey::language::compile::Journey;

    #[test]
    fn a_version_is_named_only_for_the_changes_that_can_affect_it() {
        const EMAIL: &str = "email: { to: '{{ customer.email }}', subject: Hi, text: x }";
        const RECEIPT: &str =
            "email: { to: '{{ customer.email }}', subject: Hi, text: x, required: true }";
        const TEXT: &str = "webhook: { to: sms, body: { to: '{{ customer.phone }}', text: Hi } }";
        const UPDATE: &str = "webhook: { to: crm, body: { phone: '{{ customer.phone }}' } }";
        const DELAY: &str = "{ to: done, after: 1h }";
        const TIMEOUT: &str = "{ to: done, after: 1h }, { to: done, on: order.paid }";

        for (key, transitions, action, expected) in [
            ("", DELAY, EMAIL, &[][..]),
            ("", DELAY, RECEIPT, &[RequiredEmail]),
            ("", DELAY, TEXT, &[WebhookMessages]),
            ("", DELAY, UPDATE, &[]),
            ("goal: { on: order.paid }", DELAY, EMAIL, &[Correction::GoalResults]),
            ("", TIMEOUT, EMAIL, &[AnsweredMessages, CatchingUp]),
            ("reorder_within: 3d", TIMEOUT, EMAIL, &[AnsweredMessages, PassedStages]),
        ] {
            let text = format!(
                "journey: cart\n{key}\nentry: [{{ on: cart.filled }}]\nstages:\n\
                 - {{ stage: waiting, transitions: [{transitions}] }}\n\
                 - {{ stage: done, end: done, enter: [{{ {action} }}] }}\n"
            );
            let journey = Journey::compile_published(&text).expect("a valid journey");
            assert_eq!(for_version_in_use(&journey.compiled, false), expected, "{text}");
        }
    }
}
