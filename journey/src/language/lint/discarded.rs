//! Warns if `happened` asks about a period in which signals of its type were discarded.
//!
//! Nothing else leaves a gap: a known customer's signals are all recorded, and expiry keeps the
//! first and last time of every type.

use super::seen::NameUses;
use crate::data::time::{Span, Time};
use crate::language::definition::Problems;
use crate::language::seen::SeenNames;
use crate::problem::Code;
use std::collections::BTreeSet;

/// Reports each type and period once, where it is first used.
pub(crate) fn lint(uses: &NameUses, seen: &SeenNames, now: Time, problems: &mut Problems) {
    let mut reported = BTreeSet::new();
    for (kind, period, place) in &uses.happened {
        let Some(&discarded_at) = seen.last_discarded.get(kind) else { continue };
        let is_covered = period.is_some_and(|period| now.since(discarded_at) > period);
        if is_covered || !reported.insert((kind, *period)) {
            continue;
        }

        let call = match period {
            Some(period) => format!("happened({kind}, {period})"),
            None => format!("happened({kind})"),
        };
        let message = format!(
            "`{kind}` signals have been kept in full only since {discarded_at}: until then, those from unknown customers \
             were discarded, so `{call}` can be false for someone who had one"
        );
        let help = advice(discarded_at, *period);
        problems.with_code(Code::DiscardedSignals(kind.clone())).warning(place, message, help);
    }
}

fn advice(discarded_at: Time, period: Option<Span>) -> String {
    let import = "publishing keeps all new ones; import the earlier ones afterwards, unless you already have";
    match period {
        Some(period) => {
            format!("{import}, or expect some wrong answers until {}", discarded_at.plus(period))
        }
        None => import.to_owned(),
    }
}
