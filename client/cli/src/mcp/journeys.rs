//! The tools that lint, test and plan a journey's text.

use super::Session;
use super::arguments::ValueType::Text;
use super::arguments::{Arguments, Parameter};
use super::tools::{Tool, ToolAccess};
use crate::Output;
use crate::exit::{CliError, Exit};
use crate::journey::plan::print_plan_for_definition;
use crate::problems::{print_compiler_problems, print_server_problems, problem_to_proto};
use crate::show::{self, count_with_noun};
use sojourn_journey::language::compile::{CheckedJourney, CompileContext, Journey};
use sojourn_journey::language::expr::allowance;
use sojourn_journey::testing::simulate::RecordedAction;
use sojourn_journey::testing::testfile::run_trial;
use sojourn_proto::v1;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

const OFFLINE_TEST_TIMEOUT: Duration = Duration::from_secs(20);
const MAX_ACTIONS_SHOWN_PER_STEP: usize = 10;
const MAX_ACTION_BODY_CHARS_SHOWN: usize = 1_000;

pub(super) const JOURNEY_TEXT_PARAMETER: Parameter = Parameter::required(
    "journey",
    Text,
    "The journey's complete YAML text, not its name or a file name.",
);

pub(super) const LINT_TOOL: Tool = Tool {
    name: "lint_journey",
    description: "Check a journey's syntax and logic, without a server. plan_journey also checks the names that it uses.",
    access: ToolAccess::Read,
    parameters: &[JOURNEY_TEXT_PARAMETER],
    handler: |_, arguments, output| Box::pin(lint(arguments, output)),
};

pub(super) const TEST_TOOL: Tool = Tool {
    name: "test_journey",
    description: "Lint a journey and run its tests on imaginary customers, in virtual time. Nothing is sent. Shows \
                  each action's time and content; check them, because tests cannot assert content. Uses the \
                  workspace's templates and audiences if the server is available.",
    access: ToolAccess::Read,
    parameters: &[
        JOURNEY_TEXT_PARAMETER,
        Parameter::required(
            "tests",
            Text,
            "The tests as YAML text; see journeys/journey-tests in the manual.",
        ),
    ],
    handler: |session, arguments, output| Box::pin(test(session, arguments, output)),
};

pub(super) const PLAN_TOOL: Tool = Tool {
    name: "plan_journey",
    description: "Check a journey against the workspace's signals, templates, audiences and endpoints, and show what \
                  publishing it would change. Nothing is published.",
    access: ToolAccess::Read,
    parameters: &[JOURNEY_TEXT_PARAMETER],
    handler: |session, arguments, output| Box::pin(plan(session, arguments, output)),
};

/// Compiles a journey offline. Prints its problems only if it is invalid.
pub(super) fn compile(text: &str, output: &mut Output) -> Result<CheckedJourney, CliError> {
    Journey::compile(text, &CompileContext::default()).map_err(|problems| {
        print_compiler_problems(Path::new("journey"), &problems, output);
        CliError::failure("the journey is not valid; see reference/language in the manual")
    })
}

async fn lint(arguments: &Arguments, output: &mut Output) -> Result<(), CliError> {
    let checked = compile(arguments.required_text("journey"), output)?;
    print_compiler_problems(Path::new("journey"), &checked.warnings, output);
    let warnings = count_with_noun(checked.warnings.len(), "warning");
    output.data(format!("journey {} is valid, with {warnings}", checked.compiled.name));
    Ok(())
}

async fn plan(
    session: &Session,
    arguments: &Arguments,
    output: &mut Output,
) -> Result<(), CliError> {
    print_plan_for_definition(
        "journey",
        arguments.required_text("journey"),
        &session.global,
        output,
    )
    .await
    .map(drop)
}

async fn test(
    session: &Session,
    arguments: &Arguments,
    output: &mut Output,
) -> Result<(), CliError> {
    let journey = arguments.required_text("journey");
    let tests = arguments.required_text("tests");
    let results = match session.global.client().await {
        Ok(client) => client.try_journey(journey, tests).await.map_err(CliError::from_query)?,
        Err(error) => {
            output.talk(format!(
                "warning: testing offline, without the workspace's templates, audiences and settings: {}",
                error.text
            ));
            let checked = compile(journey, output)?;
            let tests = tests.to_owned();
            let run = move || allowance::with_limits(|| test_offline(checked, &tests));
            let finished = tokio::task::spawn_blocking(run).await;
            finished
                .map_err(|error| CliError::new(Exit::Bug, error.to_string()))?
                .map_err(CliError::failure)?
        }
    };
    print_test_results(&results, output)
}

/// Runs tests as a server would. Unlike `journey test`, this reads no files that the tests name,
/// and limits their time and memory.
fn test_offline(checked: CheckedJourney, tests: &str) -> v1::TryResponse {
    let deadline = Instant::now() + OFFLINE_TEST_TIMEOUT;
    let timeout_error = move || {
        (Instant::now() >= deadline).then(|| "the tests ran out of time; shorten them".to_owned())
    };
    let trial =
        run_trial(tests, &Arc::new(checked.compiled), &[], None, timeout_error, None, |step| {
            match timeout_error() {
                Some(error) => Err(error),
                None => Ok(v1::TriedStep {
                    line: step.line,
                    at: step.at.0,
                    actions: step.actions.iter().map(action_to_proto).collect(),
                    failures: step.failures,
                    ..Default::default()
                }),
            }
        });

    let tests = trial.tests.into_iter().map(|test| v1::TriedTest {
        name: test.name,
        steps: test.steps,
        ..Default::default()
    });
    v1::TryResponse {
        problems: checked.warnings.iter().map(problem_to_proto).collect(),
        test_problems: trial.problems.iter().map(problem_to_proto).collect(),
        tests: tests.collect(),
        ..Default::default()
    }
}

fn action_to_proto(recorded: &RecordedAction) -> v1::TriedAction {
    let action = v1::Action {
        kind: recorded.action.kind.word().to_owned(),
        to: recorded.action.to.clone(),
        body: recorded.action.body.clone().into(),
        ..Default::default()
    };
    v1::TriedAction { at: recorded.at.0, action: Some(action), ..Default::default() }
}

/// Fails unless every test passed.
fn print_test_results(results: &v1::TryResponse, output: &mut Output) -> Result<(), CliError> {
    print_server_problems("journey", &results.problems, output);
    if results.problems.iter().any(|problem| !problem.warning) {
        return Err(CliError::failure("the journey has errors, so nothing was tested"));
    }
    print_server_problems("tests", &results.test_problems, output);
    if !results.test_problems.is_empty() || results.tests.is_empty() {
        return Err(CliError::failure(
            "the tests could not be run; see reference/test-files in the manual",
        ));
    }

    let mut failed = 0;
    for test in &results.tests {
        let has_passed = test.steps.iter().all(|step| step.failures.is_empty());
        failed += usize::from(!has_passed);
        output.data(format!("{}  {}", if has_passed { "passed" } else { "FAILED" }, test.name));
        for step in &test.steps {
            print_test_step_results(step, output);
        }
    }

    let summary = format!("{} passed, {failed} failed", results.tests.len() - failed);
    if failed > 0 {
        return Err(CliError::failure(summary));
    }
    output.data(summary);
    Ok(())
}

/// Says "created", because a message can still be postponed or withdrawn.
fn describe_action(tried: &v1::TriedAction) -> String {
    let action = tried.action.clone().unwrap_or_default();
    let recipient =
        if action.to.is_empty() { String::new() } else { format!(" for {}", action.to) };
    let mut body = String::from_utf8_lossy(&action.body).into_owned();
    if let Some((end, _)) = body.char_indices().nth(MAX_ACTION_BODY_CHARS_SHOWN) {
        body.replace_range(end.., "…");
    }
    format!("at {}, created {}{recipient}: {body}", show::time(Some(tried.at)), action.kind)
}

fn print_test_step_results(step: &v1::TriedStep, output: &mut Output) {
    let place = format!("    tests:{}", step.line);
    for action in step.actions.iter().take(MAX_ACTIONS_SHOWN_PER_STEP) {
        output.data(format!("{place}: {}", describe_action(action)));
    }
    if step.actions.len() > MAX_ACTIONS_SHOWN_PER_STEP {
        output
            .data(format!("{place}: and {} more", step.actions.len() - MAX_ACTIONS_SHOWN_PER_STEP));
    }

    for warning in step.actions.iter().flat_map(|action| &action.warnings) {
        output.data(format!("{place}: warning: {warning}"));
    }
    for failure in &step.failures {
        output.data(format!("{place}: {failure}"));
    }
    if !step.failures.is_empty()
        && let Some(why) = &step.why
    {
        output.data(format!("{place}: at {}: {}", show::time(Some(step.at)), why.summary));
    }
}
