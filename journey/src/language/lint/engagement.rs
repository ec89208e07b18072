//! Finds rules that wait for an email open, click or reply that cannot reach them.

use crate::language::action_kind::Destination;
use crate::language::compiled::{CompiledJourney, Trigger};
use crate::language::definition::{self, Location, Problems};

const SIGNALS: [&str; 3] = ["email.opened", "email.clicked", "email.replied"];

pub(super) fn lint(
    definition: &definition::Journey,
    compiled: &CompiledJourney,
    problems: &mut Problems,
) {
    // A journey that sends no email must be waiting for another journey's emails on purpose.
    if !compiled.actions().any(|action| action.kind.has_destination(Destination::Relay)) {
        return;
    }

    let mut emails =
        compiled.actions().filter(|action| action.kind.has_destination(Destination::Relay));
    let tracks_nothing = emails.all(|email| email.options.is_untracked);

    let mut emails =
        compiled.actions().filter(|action| action.kind.has_destination(Destination::Relay));
    let emails_only_members = emails.all(|email| email.is_email_to_members());

    let mut check = |place: &Location, kinds: &[String]| {
        let needs_tracking =
            |kind: &&String| ["email.opened", "email.clicked"].contains(&kind.as_str());
        let reaction = kinds.iter().find(|kind| SIGNALS.contains(&kind.as_str()));
        if let Some(kind) = reaction.filter(|_| emails_only_members) {
            problems.warning(
                place,
                format!("this journey's emails go to members, so `{kind}` reaches the member and not the account"),
                "pass it on from a journey for people, with `signal: { type: …, to: accounts }`",
            );
        } else if let Some(kind) = kinds.iter().find(needs_tracking).filter(|_| tracks_nothing) {
            problems.warning(
                place,
                format!("this journey's emails are not tracked, so they never cause `{kind}`"),
                "remove `track: false`, `cc` and `bcc` from the email that this waits for",
            );
        }
    };

    for (written, rule) in definition.exit.iter().flatten().zip(&compiled.exit) {
        check(&written.place, &rule.on);
    }
    for (written, stage) in definition.stages.iter().zip(&compiled.stages) {
        for (written, way) in written.transitions.iter().flatten().zip(&stage.transitions) {
            if let Trigger::Any(kinds)
            | Trigger::All { kinds, .. }
            | Trigger::Sequence { kinds, .. } = &way.trigger
            {
                check(&written.place, kinds);
            } else if let Trigger::Absent { kind, after, .. } = &way.trigger
                && after.iter().all(|first| first.starts_with("email."))
            {
                check(&written.place, std::slice::from_ref(kind));
            }
        }
    }
}
