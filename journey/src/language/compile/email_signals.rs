//! Keeps Sojourn's own signals about emails away from the rules that are not meant for them. Every
//! execution of a customer receives those signals, whichever journey or broadcast sent the email.

use crate::data::signal::REPLIED;
use crate::language::compiled::{Action, CompiledJourney, Trigger, Variable};
use crate::language::expr::Expression;
use crate::language::seen::email_signal_types;

/// The signals that say how far one email has got. A bounce or a complaint is about the address.
const PROGRESS_SIGNALS: [&str; 4] = ["email.sent", "email.opened", "email.clicked", REPLIED];
/// The fields of those signals by which a rule can choose its emails.
const IDENTIFYING_FIELDS: [&str; 5] = ["journey", "broadcast", "place", "template", "url"];

pub(super) fn limit_reach(compiled: &mut CompiledJourney) {
    compiled.own_email_waits = compiled.find_own_email_waits();

    let ignored = compiled.variables.iter().map(|variable| compiled.types_ignored_by(variable));
    for (ignores, variable) in Vec::from_iter(ignored).into_iter().zip(&mut compiled.variables) {
        variable.ignores = ignores;
    }
}

impl CompiledJourney {
    /// The places of the rules that count only this journey's own emails, in a version published from
    /// feature level 13 on.
    pub fn waits_for_own_emails(&self) -> Vec<String> {
        let mut places = Vec::from_iter(self.find_own_email_waits().into_iter().map(|wait| wait.0));
        places.dedup();
        places
    }

    /// The variables that ignore a signal about an email although it has a value for them, in a
    /// version published from feature level 13 on.
    pub fn variables_closed_to_email_signals(&self) -> Vec<String> {
        let is_affected = |variable: &&Variable| {
            let ignored = self.types_ignored_by(variable);
            variable.built_in_sources().any(|kind| ignored.contains(&kind))
        };
        self.variables.iter().filter(is_affected).map(|variable| variable.name.clone()).collect()
    }

    /// A variable that reads any signal takes none about an email, unless it tests the type itself
    /// or that signal starts the journey.
    fn types_ignored_by(&self, variable: &Variable) -> Vec<&'static str> {
        let reads_any_signal = variable.on.is_empty()
            && variable.from.as_ref().is_some_and(|from| {
                from.reads_builtin("signal") && !reads_path(from, &["signal", "type"])
            });
        email_signal_types().filter(|kind| reads_any_signal && !self.starts_on(kind)).collect()
    }

    fn find_own_email_waits(&self) -> Vec<(String, &'static str)> {
        // Without an email of its own, a journey can only be waiting for those of others.
        if !self.emails_its_customer() {
            return Vec::new();
        }

        let mut waits = Vec::new();
        for exit in &self.exit {
            let kinds = Vec::from_iter(&exit.on);
            let open = types_without_choice(&kinds, [&exit.where_, &exit.when], &[]);
            waits.extend(open.into_iter().map(|kind| (exit.place.clone(), kind)));
        }
        for way in self.stages.iter().flat_map(|stage| &stage.transitions) {
            let kinds = match &way.trigger {
                Trigger::Any(kinds)
                | Trigger::All { kinds, .. }
                | Trigger::Sequence { kinds, .. } => Vec::from_iter(kinds),
                Trigger::Absent { kind, after, .. } => after.iter().chain([kind]).collect(),
                // `idle` asks about the customer, like `happened`.
                Trigger::Idle { .. }
                | Trigger::After(_)
                | Trigger::At(_)
                | Trigger::Condition
                | Trigger::ByHand => continue,
            };
            let open =
                types_without_choice(&kinds, [&way.where_, &way.when], way.trigger.filters());
            waits.extend(open.into_iter().map(|kind| (way.place.clone(), kind)));
        }
        waits
    }

    fn emails_its_customer(&self) -> bool {
        self.actions().any(Action::is_email_to_customer)
    }
}

/// The [`PROGRESS_SIGNALS`] that a rule names without choosing an email. `filters` holds the `where`
/// of each of its `kinds`, if they have their own.
fn types_without_choice(
    kinds: &[&String],
    tests: [&Option<Expression>; 2],
    filters: &[Option<Expression>],
) -> Vec<&'static str> {
    let chooses_email = |entry: usize| {
        tests.into_iter().chain(filters.get(entry)).flatten().any(|test| {
            IDENTIFYING_FIELDS.iter().any(|field| reads_path(test, &["signal", "data", field]))
        })
    };
    let is_open = |kind: &&str| {
        let mut entries = (0..kinds.len()).filter(|entry| kinds[*entry] == kind).peekable();
        entries.peek().is_some() && !entries.any(chooses_email)
    };
    PROGRESS_SIGNALS.into_iter().filter(is_open).collect()
}

fn reads_path(expression: &Expression, wanted: &[&str]) -> bool {
    expression.builtins().iter().any(|path| path.0 == wanted)
}
