//! Finds rules in a saved journey or audience that do not do what they seem to, and corrects them.
//! The definition itself keeps its meaning until someone accepts the correction.

mod calls;
mod edit;
mod journey;
#[cfg(test)]
mod tests;

pub use journey::find_in_journey;

use crate::customers::audience::Audience;
use edit::Edits;

/// The faults of one definition.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    pub faults: Vec<Fault>,
    /// The definition without them; `None` if it has none, or needs manual changes.
    pub corrected: Option<String>,
}

/// One kind of fault, in words for the person who built the definition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fault {
    /// What goes wrong for customers.
    pub problem: &'static str,
    /// What to change manually.
    pub remedy: &'static str,
}

fn fault(problem: &'static str, remedy: &'static str) -> Fault {
    Fault { problem, remedy }
}

fn unsent_readers_fault() -> Fault {
    fault(
        "“Did not click” or “Did not open” includes people who were never sent a tracked email.",
        "Remove that condition and add it again, or write `ignored(…)` in place of `!happened(…)`.",
    )
}

/// Checks an audience that was parsed from `text`. This parses expressions, so it blocks.
pub fn find_in_audience(text: &str, audience: &Audience) -> Findings {
    if audience.when.reactions_assumed_absent().is_empty() {
        return Findings::default();
    }

    let mut edits = Edits::new(text);
    edits.replace_value(&[], "when", &calls::with_ignored(&audience.when.source));
    let is_corrected = |text: &String| {
        Audience::parse(text).is_ok_and(|one| {
            one.when.source != audience.when.source
                && one.when.reactions_assumed_absent().is_empty()
        })
    };
    Findings { faults: vec![unsent_readers_fault()], corrected: edits.text.filter(is_corrected) }
}
