//! Compiles `joins` and `leaves` to the internal signal types that announce membership changes, and
//! checks that the audiences exist.

use super::JourneyCompiler;
use crate::customers::audience;
use crate::language::definition::{Location, Several, SignalType, Slug, Step};
use crate::problem::{Code, closest_name, shorten};

impl JourneyCompiler<'_> {
    /// The signal types of a rule's `on`, `joins` or `leaves`.
    pub(super) fn trigger_signal_types(
        &mut self,
        on: Option<&Several<SignalType>>,
        (joins, leaves): (Option<&Several<Slug>>, Option<&Several<Slug>>),
        place: &Location,
    ) -> Vec<String> {
        self.require_one_trigger([on.is_some(), joins.is_some(), leaves.is_some()], place);
        let mut kinds = on.map(|on| self.listen_to_types(&on.0)).unwrap_or_default();
        for (names, joined) in [(joins, true), (leaves, false)] {
            for name in names.iter().flat_map(|names| &names.0) {
                let kind = self.notice_type(name, joined);
                if kinds.contains(&kind) {
                    let message = format!("the audience `{}` is named twice", name.text);
                    self.problems.error(&name.place, message);
                }
                kinds.push(kind);
            }
        }
        kinds
    }

    /// The signal type of an entry of `all` or `sequence`.
    pub(super) fn step_trigger(&mut self, step: &Step) -> Option<String> {
        let present = [step.on.is_some(), step.joins.is_some(), step.leaves.is_some()];
        self.require_one_trigger(present, &step.place);
        match (&step.on, &step.joins, &step.leaves) {
            (Some(on), ..) => self.listen_to_types(std::slice::from_ref(on)).pop(),
            (_, Some(name), _) => Some(self.notice_type(name, true)),
            (.., Some(name)) => Some(self.notice_type(name, false)),
            (None, None, None) => {
                if !self.problems.has_problem_under(&step.place.path) {
                    let message = "a signal with a condition needs `on`, `joins` or `leaves`";
                    self.problems
                        .with_code(Code::MissingKey("on joins leaves"))
                        .error(&step.place, message);
                }
                None
            }
        }
    }

    pub(super) fn register_audience_reference(&mut self, name: &str, place: &Location) {
        self.texts.audiences.insert(name.to_owned());
        let known = self.known.audiences.as_ref();
        let Some(known) = known.filter(|known| !known.contains(name)) else {
            return;
        };
        let help = match closest_name(name, known.iter().map(String::as_str)) {
            Some(near) => format!("did you mean `{near}`?"),
            None => "create it with `sojourn audience put`".to_owned(),
        };
        let message = format!("there is no audience `{}`", shorten(name));
        self.problems.error_with_help(place, message, help);
    }

    fn notice_type(&mut self, name: &Slug, joined: bool) -> String {
        self.register_audience_reference(&name.text, &name.place);
        let kind = if joined {
            audience::joined_signal_type(&name.text)
        } else {
            audience::left_signal_type(&name.text)
        };
        self.listens.insert(kind.clone());
        kind
    }

    fn require_one_trigger(&mut self, present: [bool; 3], place: &Location) {
        if present.into_iter().filter(|present| *present).count() > 1 {
            self.problems.error_with_help(
                place,
                "`on`, `joins` and `leaves` cannot be combined",
                "write one rule for each",
            );
        }
    }
}
