//! The compiler handles random typos in valid journeys without panicking.

use proptest::prelude::*;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::expr::{EvalSettings, Expression, Scope};
use std::collections::BTreeMap;

const COLOUR_JOURNEY: &str = include_str!("../../examples/colour/journey.yaml");

/// Fragments to insert.
const YAML_FRAGMENTS: [&str; 24] = [
    "", " ", "\n", "  ", ":", "- ", "[", "]", "{", "}", "\"", "'", "#", "&a", "*a", "!", "|", ">",
    "?", ",", "~", "0", "\t", "é",
];

/// Tokens for random expressions.
const TOKENS: [&str; 40] = [
    "a",
    "a.b",
    "a.b.c",
    "vars.x",
    "signal.data.y",
    "customer.id",
    "now",
    "1",
    "-1",
    "1.5",
    "\"t\"",
    "'t'",
    "true",
    "null",
    "+",
    "-",
    "*",
    "/",
    "%",
    "==",
    "!=",
    "<",
    "in",
    "&&",
    "||",
    "!",
    "?",
    ":",
    "(",
    ")",
    "[",
    "]",
    "{",
    "}",
    ",",
    ".",
    "size",
    "has",
    ".map(x, x)",
    ".any(x, x == 1)",
];

fn customer() -> Customer {
    let key = Identifier { name: "id".to_owned(), value: "1".to_owned() };
    Customer {
        identifiers: vec![key.clone()],
        key,
        attributes: BTreeMap::new(),
        runs: vec![],
        forgotten: 0,
        consent: None,
        broadcasts: None,
        links: Default::default(),
        assignments: Default::default(),
        audiences: Default::default(),
        early: vec![],
        list_times: Default::default(),
        member_of: Vec::new(),
        members: Default::default(),
        results: None,
        waiting: vec![],
        activity: Default::default(),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(192))]

    #[test]
    fn a_journey_with_typos_is_accepted_or_its_problems_are_reported(
        slips in prop::collection::vec((0..COLOUR_JOURNEY.len(), 0..8usize, 0..YAML_FRAGMENTS.len()), 1..4)
    ) {
        let mut text = COLOUR_JOURNEY.to_owned();
        for (at, cut, piece) in slips {
            let start = text.floor_char_boundary(at);
            let end = text.ceil_char_boundary(start + cut);
            text.replace_range(start..end, YAML_FRAGMENTS[piece]);
        }
        if let Err(problems) = Journey::compile(&text, &CompileContext::default()) {
            prop_assert!(!problems.is_empty());
            for problem in problems {
                prop_assert!(!problem.message.contains("please report"), "{problem}\n{text}");
                prop_assert!(problem.line >= 1 && problem.column >= 1, "{problem}");
            }
        }
    }

    #[test]
    fn an_expression_of_random_tokens_is_refused_or_evaluated_without_a_panic(tokens in prop::collection::vec(0..TOKENS.len(), 1..12)) {
        let source: Vec<&str> = tokens.iter().map(|t| TOKENS[*t]).collect();
        for source in [source.join(" "), source.concat()] {
            match Expression::parse(&source) {
                Ok(expression) => {
                    let customer = customer();
                    let scope = Scope { signal: None, customer: &customer, execution: None, now: Time(0) };
                    let whole = expression.holds(&EvalSettings::default(), &scope);
                    let parts = expression.evaluate_parts(&EvalSettings::default(), &scope);
                    // If a conjunction is true, each of its parts must be true.
                    if whole == Ok(true) && !expression.is_disjunction() {
                        prop_assert!(parts.iter().all(|p| p.state == sojourn_journey::language::expr::ConditionResult::Yes), "{source}: {parts:?}");
                    }
                }
                Err(refused) => prop_assert!(!refused.message.contains("please report"), "{source}: {}", refused.message),
            }
        }
    }
}
