//! `journey test`: runs test files offline.

use super::{
    audiences, compile_and_print_problems, count_with_noun, format_problem, read_text_file,
};
use crate::Output;
use crate::exit::{CliError, Exit};
use serde_json::{Value, json};
use sojourn_journey::testing::testfile;
use std::path::{Path, PathBuf};

/// `sojourn journey test FILE…`.
#[derive(Debug, clap::Args)]
pub struct TestArgs {
    /// Test files; X.test.yaml tests X.yaml or, failing that, journey.yaml in the same directory
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Journey file to test
    #[arg(long, value_name = "FILE")]
    journey: Option<PathBuf>,
    /// Audience file for all tests, besides those that a test file lists; can be repeated
    #[arg(long, value_name = "FILE")]
    audience: Vec<PathBuf>,
}

/// Finds a test file's journey from the file names.
fn journey_file_for(file: &Path) -> Result<PathBuf, CliError> {
    let name = file.file_name().map(|n| n.to_string_lossy().into_owned()).unwrap_or_default();
    let stem = [".test.yaml", ".test.yml", ".test.json"]
        .iter()
        .find_map(|ending| name.strip_suffix(ending));
    let mut tried = Vec::new();
    for stem in stem.into_iter().chain(["journey"]) {
        for ending in ["yaml", "yml", "json"] {
            let candidate = file.with_file_name(format!("{stem}.{ending}"));
            if candidate != file && candidate.is_file() {
                return Ok(candidate);
            }
        }
        tried.push(file.with_file_name(format!("{stem}.yaml")).display().to_string());
    }
    Err(CliError::usage(format!(
        "{}: cannot tell which journey it tests: found no {}; specify one with --journey FILE",
        file.display(),
        tried.join(" and no ")
    )))
}

pub(super) fn run(args: &TestArgs, output: &mut Output) -> Result<Exit, CliError> {
    let audiences = audiences::read_audience_files(&args.audience, output)?;
    let mut exit = Exit::Done;
    let mut files = Vec::new();
    let mut passed = 0_usize;
    let mut failed = 0_usize;

    for path in &args.files {
        let journey = match &args.journey {
            Some(journey) => journey.clone(),
            None => journey_file_for(path)?,
        };
        let Some(compiled) = compile_and_print_problems(&journey, output)? else {
            return Err(CliError::failure(format!(
                "{}: the journey has errors, so nothing was tested",
                journey.display()
            )));
        };

        let load = |file: &str| {
            read_text_file(&path.with_file_name("").join(file)).map_err(|error| error.text)
        };
        let report = testfile::run_with(&read_text_file(path)?, &compiled, &load, &audiences)
            .map_err(|p| CliError::failure(format_problem(path, &p)))?;
        if !report.passed() {
            exit = Exit::No;
        }

        let mut tests = Vec::new();
        for test in &report.tests {
            let ok = test.failures.is_empty();
            if ok {
                passed += 1;
            } else {
                failed += 1;
            }
            if output.json() {
                let failures: Vec<Value> = test
                    .failures
                    .iter()
                    .map(|f| json!({ "step": f.step, "line": f.line, "message": f.message }))
                    .collect();
                tests.push(json!({
                    "test": test.name, "line": test.line, "steps": test.steps, "passed": ok, "failures": failures,
                    "warning": null,
                }));
                continue;
            }

            let word = if ok { "passed" } else { "FAILED" };
            output.data(format_args!(
                "{word}  {} ({})",
                test.name,
                count_with_noun(test.steps, "step")
            ));
            for failure in &test.failures {
                output.data(format_args!(
                    "    {}:{}: step {}: {}",
                    path.display(),
                    failure.line,
                    failure.step,
                    failure.message
                ));
            }
        }
        files.push(
            json!({ "file": path.display().to_string(), "journey": compiled.name, "tests": tests }),
        );
    }

    if output.json() {
        output.value(&json!({ "passed": passed, "failed": failed, "files": files }));
    } else {
        output.talk(format_args!("{passed} passed, {failed} failed"));
    }
    Ok(exit)
}
