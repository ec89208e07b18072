//! The examples, and the journeys of the documents, do what they say.

use crate::{files, read, root};
use sojourn_journey::language::compile::{CheckedJourney, CompileContext, Journey};
use sojourn_journey::testing::testfile;
use std::path::{Path, PathBuf};
use std::sync::Arc;

fn read_text(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

fn compile(text: &str, what: &str) -> CheckedJourney {
    Journey::compile(text, &CompileContext::default()).unwrap_or_else(|problems| {
        let shown: Vec<String> = problems.iter().map(ToString::to_string).collect();
        panic!("{what} does not compile:\n{}", shown.join("\n"))
    })
}

fn assert_tests_pass(tests: &str, journey: CheckedJourney, what: &str) {
    let report = testfile::run(tests, &Arc::new(journey.compiled))
        .unwrap_or_else(|problem| panic!("{what}: {problem}"));
    assert!(!report.tests.is_empty(), "{what} tests nothing");
    let failures: Vec<String> = report
        .tests
        .iter()
        .flat_map(|t| t.failures.iter().map(|f| format!("{}: {f}", t.name)))
        .collect();
    assert!(failures.is_empty(), "{what}:\n{}", failures.join("\n"));
}

fn example_paths() -> Vec<PathBuf> {
    files(&root().join("examples"), &["journey.yaml"])
}

#[test]
fn every_example_lints_without_a_warning() {
    let examples = example_paths();
    assert!(examples.len() >= 3, "examples are missing: {examples:?}");
    for path in examples {
        let folder = path
            .parent()
            .and_then(Path::file_name)
            .and_then(|n| n.to_str())
            .expect("an example has a folder");
        let checked = compile(&read_text(&path), folder);
        assert!(checked.warnings.is_empty(), "{folder}: {:?}", checked.warnings);
    }
}

#[test]
fn every_test_file_of_an_example_passes() {
    let tests = files(&root().join("examples"), &[".test.yaml"]);
    assert!(tests.len() >= 2, "test files are missing: {tests:?}");
    for path in tests {
        let what = path.display().to_string();
        let journey = read_text(&path.with_file_name("journey.yaml"));
        assert_tests_pass(&read_text(&path), compile(&journey, &what), &what);
    }
}

/// The page for designers: each journey in it is complete, and each test file in it is for the
/// journey above it.
#[test]
fn the_journeys_of_the_language_page_compile_and_pass() {
    let pages = [
        "docs/journeys/write.md",
        "docs/reference/language.md",
        "docs/reference/expressions.md",
        "docs/reference/actions.md",
    ];
    let counts = pages.map(check_page);
    let journeys: usize = counts.iter().map(|count| count.0).sum();
    let tests: usize = counts.iter().map(|count| count.1).sum();
    assert!(journeys >= 4 && tests >= 2, "{journeys} journeys, {tests} test files");
    for page in
        ["docs/journeys/event-order.md", "docs/journeys/reminders.md", "docs/journeys/tasks.md"]
    {
        assert_eq!(check_page(page), (1, 1), "{page}");
    }
    assert_eq!(check_page("docs/journeys/journey-tests.md"), (2, 6));
}

/// Compiles a page's journeys and runs its tests. Returns how many of each it has.
fn check_page(path: &str) -> (usize, usize) {
    let page = read(path);
    let mut journeys = 0;
    let mut tests = 0;
    let mut last: Option<String> = None;
    for block in fenced_blocks(&page, "yaml") {
        let what = format!("{path} line {}", block.line);
        if block.text.starts_with("journey:") {
            let checked = compile(&block.text, &what);
            let warnings = &checked.warnings;
            assert!(warnings.is_empty(), "{what}: {warnings:?}");
            last = Some(block.text);
            journeys += 1;
        } else {
            assert!(
                block.text.lines().any(|line| line == "tests:"),
                "{what}: neither a journey nor tests; nothing checks it"
            );
            let journey = last.as_deref().expect("tests are below their journey");
            assert_tests_pass(&block.text, compile(journey, &what), &what);
            tests += 1;
        }
    }
    (journeys, tests)
}

/// A fenced block of a document.
pub struct FencedBlock {
    /// The number of its first line, from 1.
    pub line: usize,
    /// What is between the fences.
    pub text: String,
}

/// The fenced blocks of one language.
pub fn fenced_blocks(page: &str, language: &str) -> Vec<FencedBlock> {
    let mut blocks = Vec::new();
    let mut open: Option<(bool, FencedBlock)> = None;
    for (number, line) in page.lines().enumerate() {
        if let Some(fence) = line.trim_start().strip_prefix("```") {
            match open.take() {
                Some((true, block)) => blocks.push(block),
                Some((false, _)) => {}
                None => {
                    let block = FencedBlock { line: number + 2, text: String::new() };
                    open = Some((fence.trim() == language, block));
                }
            }
        } else if let Some((_, block)) = &mut open {
            block.text.push_str(line);
            block.text.push('\n');
        }
    }
    assert!(open.is_none(), "a fence is not closed");
    blocks
}
