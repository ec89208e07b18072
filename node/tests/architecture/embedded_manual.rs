//! The binary carries the user's manual and the schemas, and its messages name pages that exist.

use crate::{files, read, root};
use serde_json::Value;
use std::process::{Command, Output};

/// Runs the binary in an empty directory, away from the repository's files.
fn run_sojourn(args: &[&str]) -> Output {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut command = Command::new(env!("CARGO_BIN_EXE_sojourn"));
    command.current_dir(directory.path()).args(args).output().expect("the binary starts")
}

fn stdout_of(args: &[&str]) -> String {
    let output = run_sojourn(args);
    assert!(output.status.success(), "{args:?}: {output:?}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// The names in the list that `docs --json` prints for these arguments.
fn listed_names(args: &[&str]) -> Vec<String> {
    let json = stdout_of(&[&["docs", "--json"], args].concat());
    let entries: Vec<Value> = serde_json::from_str(&json).expect("a list");
    entries.iter().map(|entry| entry["name"].as_str().expect("a name").to_owned()).collect()
}

#[test]
fn the_binary_embeds_the_user_manual_but_not_the_developer_pages() {
    let names = listed_names(&[]);
    for page in ["overview", "start/tutorial", "cli", "security", "client/python"] {
        assert!(names.iter().any(|name| name == page), "{page} is not in {names:?}");
    }
    for prefix in ["develop/", "decisions", "site", "architecture", "contributing"] {
        assert!(!names.iter().any(|name| name.starts_with(prefix)), "{prefix} is in {names:?}");
    }
}

#[test]
fn the_docs_command_prints_each_section_that_it_lists_for_a_page() {
    let page = stdout_of(&["docs", "docs/reference/liquid.md"]);
    let sections = listed_names(&["liquid", "--sections"]);
    assert!(sections.iter().any(|name| name == "reference/liquid#filters"), "{sections:?}");
    for name in sections {
        let section = stdout_of(&["docs", &name]);
        assert!(section.starts_with("##") && page.contains(&section), "{name}: {section}");
    }
}

#[test]
fn a_manual_search_ranks_the_relevant_section_in_its_top_three_results() {
    for (question, answer) in [
        ("how do I add a node", "production/operate#add-and-remove-nodes"),
        ("liquid filters", "reference/liquid#filters"),
        ("overloaded: disk", "production/monitor#common-errors"),
    ] {
        let names = listed_names(&["--search", question]);
        assert!(names.iter().take(3).any(|name| name == answer), "{question}: {names:?}");
    }
}

#[test]
fn a_misspelt_page_fails_with_a_suggestion() {
    let output = run_sojourn(&["docs", "langauge"]);
    assert_eq!(output.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&output.stderr).contains("reference/language"), "{output:?}");
}

#[test]
fn every_page_that_help_or_an_error_names_is_in_the_binary() {
    let names = listed_names(&[]);
    let folders = ["client/cli/src", "email/src", "engine/src", "journey/src", "node"];
    let mut mentions = 0;
    for path in folders.iter().flat_map(|folder| files(&root().join(folder), &[".rs"])) {
        let source = std::fs::read_to_string(&path).expect("a source file");
        let arguments = source.split("`sojourn docs ").skip(1);
        // Skip options and placeholders.
        for argument in arguments.filter(|text| text.starts_with(char::is_lowercase)) {
            let page = argument.split(['`', '#']).next().unwrap_or_default();
            assert!(names.iter().any(|name| name == page), "{}: {page}", path.display());
            mentions += 1;
        }
    }
    assert!(mentions > 25, "{mentions} mentions");
}

#[test]
fn journey_schema_prints_the_committed_schemas() {
    assert!(stdout_of(&["journey", "schema"]) == read("journey/schema/journey.schema.json"));
    let for_tests = stdout_of(&["journey", "schema", "--tests"]);
    assert!(for_tests == read("journey/schema/journey-test.schema.json"));
}
