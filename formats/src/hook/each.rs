//! A hook document's `each`, which splits a request into events.

use super::definition::{Choice, Entry, ITEM, REQUEST_NAMES};
use super::evaluate::{EVENT_BUDGET, REQUEST_BUDGET, into_list, sources};
use super::reader::Reader;
use super::{EVENTS, Skip, Unreadable, too_many_events};
use sojourn_journey::data::value::Value;
use sojourn_journey::language::expr::Expression;

/// The maximum nesting depth of `each`.
const LEVELS: usize = 6;

/// One list, and the name of its current element.
#[derive(Debug)]
pub(super) struct Level {
    name: String,
    values: Choice,
}

/// Parses `each`, and declares its names for the expressions that are parsed afterwards.
pub(super) fn parse(entry: &Entry<'_>) -> Result<Vec<Level>, String> {
    if !entry.is_map() {
        let name = ITEM.to_owned();
        let values = entry.expressions(None)?;
        return Ok(vec![Level { name, values }]);
    }
    let entries = entry.entries()?;
    if entries.len() > LEVELS || entries.last().is_none_or(|(key, _)| key.name != ITEM) {
        return Err(entry.error(&format!(
            "expected up to {LEVELS} levels, of which the last is called `{ITEM}`"
        )));
    }
    let mut levels = Vec::new();
    for (key, node) in entries {
        let name = key.name.clone();
        let level = entry.child(&key.name, node);
        let is_name = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
            && Expression::parse(&name).is_ok_and(|e| e.roots().contains(name.as_str()));
        if !is_name || REQUEST_NAMES.contains(&name.as_str()) {
            return Err(level.error("this name is invalid or already in use; choose another"));
        }
        let values = level.expressions(Some(ITEM))?;
        entry.declare(&name);
        levels.push(Level { name, values });
    }
    Ok(levels)
}

/// A callback that receives each event and a [`Reader`] for it. If a nested list is missing or
/// cannot be evaluated, it receives the reason and the parent value instead.
pub(super) type Visit<'v> =
    dyn FnMut(Result<&Reader<'_>, Skip>, &Value) -> Result<(), Unreadable> + 'v;

/// Visits the events of a request in order. Without levels, the body is the only one.
pub(super) fn walk(
    levels: &[Level],
    request: &Reader<'_>,
    body: &Value,
    visit: &mut Visit<'_>,
) -> Result<(), Unreadable> {
    if levels.is_empty() {
        visit(Ok(&request.with(EVENT_BUDGET, ITEM, body)), body)
    } else {
        descend(levels, 0, request, body, &mut [0; LEVELS], visit)
    }
}

/// Visits the events below `depth`. `counts` totals the elements at each level, so that the limit
/// also bounds the work spent on outer elements that contain no events.
fn descend(
    levels: &[Level],
    depth: usize,
    reader: &Reader<'_>,
    parent: &Value,
    counts: &mut [usize; LEVELS],
    visit: &mut Visit<'_>,
) -> Result<(), Unreadable> {
    let Some(Level { name, values }) = levels.get(depth) else {
        return visit(Ok(reader), parent);
    };

    let key = match levels.len() {
        1 => "each".to_owned(),
        _ => format!("each.{name}"),
    };
    let found = match depth {
        0 => reader.required(&key, values).map(Some),
        _ => reader.first(&key, values),
    };
    let list = match found {
        Ok(Some(value)) => into_list(value),
        Ok(None) => {
            let why = format!("{key}: there is no value for {}", sources(values));
            return visit(Err(Skip::Ignored(why)), parent);
        }
        Err(why) => return visit(Err(Skip::Invalid(why)), parent),
    };

    counts[depth] += list.len();
    if counts[depth] > EVENTS {
        return Err(too_many_events());
    }

    // A single element at the outermost level is usually the whole decoded body, so it gets the
    // larger, per-request budget.
    let budget = if depth + 1 < levels.len() && depth == 0 && list.len() == 1 {
        REQUEST_BUDGET
    } else {
        EVENT_BUDGET
    };
    for value in &list {
        let inner = reader.with(budget.clone(), name, value);
        descend(levels, depth + 1, &inner, value, counts, visit)?;
    }
    Ok(())
}
