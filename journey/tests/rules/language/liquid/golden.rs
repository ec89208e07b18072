//! Runs the Golden Liquid suite, which is not part of this repository. See
//! `docs/reference/liquid.md`.

#[allow(clippy::disallowed_methods)] // The test prints; the rules do not.
#[path = "../../../../../chaos-tests/src/skip.rs"]
mod skip;

use super::with_scope;
use serde_json::Value;
use sojourn_journey::language::expr::{EvalFailure, EvalSettings};
use sojourn_journey::language::template::{Syntax, Template};
use std::collections::BTreeMap;

/// The cases in which we differ from standard Liquid in a documented way.
const KNOWN_DIFFERENCES: &[&str] = &[
    "filters, date, negative timestamp string",
    "filters, divided by, render",
    "filters, reject, input is a hash, explicit nil match",
    "filters, reject, input is a hash, int value, no match",
    "filters, uniq, array of objects with key property",
    "tags, for, simple hash loop",
];

fn verdict(case: &Value) -> Result<&'static str, String> {
    let data = case["data"].as_object().cloned().unwrap_or_default();
    let assignments: Vec<_> = data
        .keys()
        .filter(|name| name.chars().all(|c| c.is_alphanumeric() || "_-".contains(c)))
        .map(|name| format!("{{% assign {name} = signal.data['{name}'] %}}"))
        .collect();
    let source = assignments.concat() + case["template"].as_str().expect("a template");
    let rendered = Template::parse_as(&source, Syntax::Liquid).map(|template| {
        with_scope(&Value::Object(data).to_string(), |scope| {
            template.render(&EvalSettings::default(), scope)
        })
    });
    let mut allowed = case["results"].as_array().into_iter().flatten().chain([&case["result"]]);
    match rendered {
        Ok(Ok(text)) if allowed.any(|result| *result == text) => Ok("same result"),
        Ok(Ok(text)) => Err(text),
        _ if case["invalid"] == true => Ok("same: invalid in Liquid too"),
        Err(_) => Ok("refused on saving"),
        Ok(Err(EvalFailure::Unknown(_))) => Ok("refused for a missing value"),
        Ok(Err(EvalFailure::Error(_))) => Ok("refused on rendering"),
    }
}

#[test]
#[ignore = "slow: needs the suite's file in SOJOURN_GOLDEN_LIQUID"]
#[allow(clippy::disallowed_methods)] // The test reads the file; the rules do not.
fn each_golden_liquid_case_renders_as_expected_or_is_refused() {
    let Ok(path) = std::env::var("SOJOURN_GOLDEN_LIQUID") else {
        return skip::skipped("SOJOURN_GOLDEN_LIQUID is not set");
    };
    let suite: Value = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
    let mut counts = BTreeMap::<_, u32>::new();
    let mut unexpected = Vec::new();
    for case in suite["tests"].as_array().expect("a list of tests") {
        let name = case["name"].as_str().expect("a name");
        let verdict = verdict(case).unwrap_or_else(|text| {
            if !KNOWN_DIFFERENCES.contains(&name) {
                unexpected.push(format!("{name}: {text:?}, expected {}", case["result"]));
            }
            "different"
        });
        if !verdict.starts_with("same") {
            eprintln!("{verdict}: {name}");
        }
        *counts.entry(verdict).or_default() += 1;
    }
    eprintln!("{counts:#?}");
    assert!(unexpected.is_empty(), "{}", unexpected.join("\n"));
}
