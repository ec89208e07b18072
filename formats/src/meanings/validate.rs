//! Checks meanings before they are saved.

use super::{CONDITION_KEY, KINDS, MeaningKind, TEST_KEY, combine, find_kind};
use sojourn_journey::data::identifier::is_name;
use sojourn_journey::language::compiled::FactPath;
use sojourn_journey::language::expr::{Expression, allowance};
use sojourn_proto::v1;
use std::collections::BTreeSet;

/// The most meanings in one file, counting each meaning of each type.
const MAX_MEANINGS: usize = 200;
/// How much of a wrong name an error repeats, in characters.
const MAX_QUOTED_CHARS: usize = 64;

/// Checks the meanings of one source. This parses expressions, so it blocks.
///
/// # Errors
/// The first problem, with the type and the meaning that have it.
pub fn validate(meanings: &[v1::SignalMeaning]) -> Result<(), String> {
    if meanings.len() > MAX_MEANINGS {
        return Err(format!("there are {} meanings; the limit is {MAX_MEANINGS}", meanings.len()));
    }
    allowance::with_limits(|| validate_all(meanings))?
}

fn validate_all(meanings: &[v1::SignalMeaning]) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    let mut checked = BTreeSet::new();
    for meaning in meanings {
        let signal_type = &meaning.r#type;
        if !is_name(signal_type) {
            return Err(format!("{:?} is not a valid signal type", shorten(signal_type)));
        }
        let kind = find_kind(&meaning.meaning).ok_or_else(|| {
            let names = Vec::from_iter(KINDS.iter().map(|kind| kind.name)).join(", ");
            let name = shorten(&meaning.meaning);
            format!("{signal_type}: there is no meaning `{name}`; the meanings are {names}")
        })?;

        let located = |why: String| format!("{signal_type}, {}: {why}", kind.name);
        if !seen.insert((signal_type, kind.name)) {
            return Err(located("the type has this meaning twice; remove one".to_owned()));
        }
        validate_field_names(kind, meaning).map_err(located)?;
        for (name, source) in expressions(meaning) {
            if checked.insert(source.to_owned()) {
                validate_expression(source).map_err(|why| located(format!("`{name}` {why}")))?;
            }
        }
    }

    // The combined expressions are longer and deeper, and journeys will contain them.
    for event in combine(&v1::MeaningSource::default(), meanings, &|_| false) {
        let condition = Some(&event.revenue_condition).filter(|text| !text.is_empty());
        for source in event.fields.values().chain(condition) {
            if checked.insert(source.clone()) {
                validate_expression(source).map_err(|why| {
                    format!("{}: the expression that combines its types {why}", event.meaning)
                })?;
            }
        }
    }
    Ok(())
}

fn shorten(name: &str) -> String {
    name.chars().take(MAX_QUOTED_CHARS).collect()
}

fn validate_field_names(kind: &MeaningKind, meaning: &v1::SignalMeaning) -> Result<(), String> {
    if let Some(name) = meaning.fields.keys().find(|name| kind.field(name).is_none()) {
        let names = Vec::from_iter(kind.fields.iter().map(|field| field.name)).join(", ");
        return Err(format!("there is no field `{}`; the fields are {names}", shorten(name)));
    }
    match kind.key() {
        Some(key) if !meaning.fields.contains_key(key.name) => Err(format!(
            "`{0}` is required, so that each {0} counts once; add it, as in `{0}: signal.data.id`",
            key.name
        )),
        _ => Ok(()),
    }
}

/// A meaning's expressions, each with its key.
pub(super) fn expressions(meaning: &v1::SignalMeaning) -> Vec<(&str, &str)> {
    let mut all =
        vec![(CONDITION_KEY, meaning.condition.as_str()), (TEST_KEY, meaning.test.as_str())];
    all.retain(|(_, source)| !source.is_empty());
    all.extend(meaning.fields.iter().map(|(name, source)| (name.as_str(), source.as_str())));
    all
}

fn validate_expression(source: &str) -> Result<(), String> {
    let expression = Expression::parse(source).map_err(|error| error.message)?;
    let roots = expression.roots();
    match roots.into_iter().find(|root| *root != "signal") {
        Some(root) => Err(format!("reads `{root}`, but a meaning can read only `signal`")),
        None => Ok(()),
    }
}

/// The fields of a signal's data that a meaning's values read, but that are not among `received`.
/// Paths are written as in the signal catalogue. This parses expressions, so it blocks.
pub fn missing_fields(
    meaning: &v1::SignalMeaning,
    received: &BTreeSet<String>,
) -> BTreeSet<String> {
    let mut missing = BTreeSet::new();
    for expression in meaning.fields.values().filter_map(|source| Expression::parse(source).ok()) {
        // The catalogue omits deeply nested fields, so only the first two levels are compared.
        let read = expression.builtins().iter().filter_map(|path| match path.0.as_slice() {
            [_, data, fields @ ..] if data == "data" && !fields.is_empty() => {
                Some(FactPath(fields.iter().take(2).cloned().collect()).to_string())
            }
            _ => None,
        });

        // An expression may have alternatives, of which one is enough.
        let read = Vec::from_iter(read);
        if !read.iter().any(|path| received.contains(path)) {
            missing.extend(read);
        }
    }
    missing
}
