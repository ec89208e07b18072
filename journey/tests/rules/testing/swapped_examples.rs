//! Swaps each pair of neighbouring signals in the successful path of every example and guide. The
//! paths are in `swapped_examples.yaml`.

use crate::helper::compile;
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::language::wait::parse_duration;
use sojourn_journey::testing::testfile;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The files and directories in which every journey needs a path.
const EXAMPLE_LOCATIONS: [&str; 7] = [
    "README.md",
    "docs/guides",
    "docs/journeys",
    "docs/start",
    "examples",
    "formats/presets",
    "node/src/cli/demo/workspace",
];

/// The steps that take a customer through a journey, in the order in which they occur.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SuccessfulPath {
    file: String,
    journey: String,
    /// Top-level keys of the test file, such as `identity`.
    #[serde(default)]
    setup: Map<String, Json>,
    /// Signal steps, as in a test file. `after` is ten minutes by default. `time: null` stands for
    /// a sender that gives no time.
    signals: Vec<Json>,
    /// The steps that follow the last signal.
    #[serde(default)]
    then: Vec<Json>,
    outcome: String,
    #[serde(default)]
    exceptions: Vec<Exception>,
}

/// A swap that changes the outcome.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Exception {
    /// The signal that arrives after its successor, counted from 1.
    late: usize,
    because: String,
    expect: Json,
}

impl SuccessfulPath {
    fn read_journey(&self) -> String {
        let text = read_journeys(&self.file).remove(&self.journey);
        text.unwrap_or_else(|| panic!("{} has no journey `{}`", self.file, self.journey))
    }

    /// Gives each signal its true time. Signal number `late` arrives a second after its successor,
    /// and the others as they occur.
    fn schedule_signals(&self, late: Option<usize>) -> Vec<Json> {
        let mut steps = self.signals.clone();
        let mut time = Time::parse(testfile::DEFAULT_START).expect("a time");
        for index in 0..steps.len() {
            let step = steps[index].as_object_mut().expect("a step");
            let gap = step.remove("after");
            let gap = gap.as_ref().and_then(Json::as_str).unwrap_or("10m");
            time = time.plus(parse_duration(gap).expect("a duration"));
            step.insert("at".to_owned(), json!(time.to_string()));
            step.entry("time").or_insert_with(|| json!(time.to_string()));

            if late == Some(index) {
                steps.swap(index - 1, index);
                steps[index]["at"] = json!(time.plus(Span::from_seconds(1)).to_string());
            }
        }
        steps
    }

    /// Runs the path, and returns its failures. The customer must get no message in the week after.
    fn run(&self, journey: &str, late: Option<usize>, expect: &Json) -> Vec<String> {
        let mut steps = self.schedule_signals(late);
        steps.extend(self.then.iter().cloned());
        steps.push(json!({ "after": "5m", "expect": expect }));
        steps.push(json!({ "after": "7d", "expect": { "sent": [] } }));

        let customer = json!({ "email": "ada@example.com" });
        let mut file = Json::Object(self.setup.clone());
        file["tests"] = json!([{ "test": "path", "customer": customer, "steps": steps }]);
        match testfile::run(&format!("{file:#}"), &compile(journey)) {
            Ok(report) => report.tests[0].failures.iter().map(|f| f.message.clone()).collect(),
            Err(problem) => vec![problem.message],
        }
    }

    fn check_outcome(&self, journey: &str, late: Option<usize>) -> Vec<String> {
        self.run(journey, late, &json!({ "outcome": self.outcome }))
    }

    /// Checks that a swap keeps the outcome, or changes it just as its exception says.
    fn check_swap(&self, journey: &str, late: usize) -> Vec<String> {
        let failures = self.check_outcome(journey, Some(late));
        match self.exceptions.iter().find(|exception| exception.late == late) {
            None => failures,
            Some(exception) if failures.is_empty() => {
                vec![format!("this exception no longer applies: {}", exception.because)]
            }
            Some(exception) => self.run(journey, Some(late), &exception.expect),
        }
    }
}

fn resolve_in_repository(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(name)
}

#[expect(clippy::disallowed_methods, reason = "the examples are files")]
fn read_file(name: &str) -> String {
    fs::read_to_string(resolve_in_repository(name)).expect(name)
}

fn read_paths() -> Vec<SuccessfulPath> {
    let text = read_file("journey/tests/rules/testing/swapped_examples.yaml");
    serde_saphyr::from_str(&text).expect("valid paths")
}

/// The journeys in a YAML file or in a page's code blocks, by name.
fn read_journeys(file: &str) -> BTreeMap<String, String> {
    let text = read_file(file);
    let journeys = text.split("```").filter_map(|block| {
        let name = block.lines().find_map(|line| line.strip_prefix("journey: "))?;
        Some((name.to_owned(), block.trim_start_matches("yaml\n").to_owned()))
    });
    journeys.collect()
}

/// The Markdown and YAML files at or below a location.
fn list_documents(location: &str) -> Vec<String> {
    if location.ends_with(".md") || location.ends_with(".yaml") {
        return vec![location.to_owned()];
    }

    let path = resolve_in_repository(location);
    if path.is_file() {
        return Vec::new();
    }
    let names = fs::read_dir(path).expect(location).map(|e| e.expect("an entry").file_name());
    names.flat_map(|name| list_documents(&format!("{location}/{}", name.display()))).collect()
}

#[test]
fn every_example_journey_catches_up_by_default_and_is_listed_in_the_swap_tests() {
    let paths = read_paths();
    for file in EXAMPLE_LOCATIONS.into_iter().flat_map(list_documents) {
        for (name, text) in read_journeys(&file) {
            assert!(
                !text.contains("reorder_within"),
                "`{name}` in {file} needs no `reorder_within`"
            );
            assert!(
                paths.iter().any(|path| path.file == file && path.journey == name),
                "add a path for `{name}` in {file} to swapped_examples.yaml"
            );
        }
    }
}

#[test]
fn every_example_keeps_its_outcome_when_neighbouring_signals_are_swapped() {
    let mut failures = Vec::new();
    for path in read_paths() {
        let journey = path.read_journey();
        let name = format!("`{}` in {}", path.journey, path.file);
        for failure in path.check_outcome(&journey, None) {
            failures.push(format!("{name}, in order: {failure}"));
        }

        for late in 1..path.signals.len() {
            for failure in path.check_swap(&journey, late) {
                failures.push(format!("{name}, with signal {late} late: {failure}"));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn without_catching_up_the_readme_journey_wrongly_reminds_a_buyer_if_signals_are_swapped() {
    let path = read_paths().into_iter().find(|path| path.file == "README.md").expect("a path");
    let journey = path.read_journey() + "reorder_within: off\n";
    assert!(path.check_outcome(&journey, None).is_empty());

    let failures = path.check_swap(&journey, 1);
    assert!(failures.iter().any(|failure| failure.starts_with("sent:")), "{failures:?}");
}
