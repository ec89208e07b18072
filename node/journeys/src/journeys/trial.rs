//! `Journeys.Try`: runs a test file against a journey that need not be published. No customer is
//! read or changed and no action is performed, but emails are rendered and fail as they would in
//! production.

use crate::limits;
use prost::Message;
use sojourn_email::template::{Library, Recipient};
use sojourn_engine::actions::email::preview;
use sojourn_engine::convert::api::problem_to_proto;
use sojourn_engine::convert::trial::{next_to_proto, step_to_proto};
use sojourn_journey::customers::audience::Audience;
use sojourn_journey::customers::contact::{consent, message};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::results::rules::PurchaseRules;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::action_kind::Destination;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::language::expr::allowance;
use sojourn_journey::testing::simulate::{ActionCheck, RecordedAction};
use sojourn_journey::testing::testfile::run_trial;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::SemaphorePermit;
use tonic::{Code, Status};

/// The suggested retry delay when no permit is free.
const OVERLOAD_RETRY_DELAY: Duration = Duration::from_millis(500);

/// Acquires a permit, which keeps test runs from crowding out the node's other work.
///
/// # Errors
/// There is none for as long as the call may take.
pub async fn acquire_trial_permit<'a>(
    api: &'a ApiContext,
    call: &CallContext,
) -> Result<SemaphorePermit<'a>, Status> {
    match tokio::time::timeout_at(call.until, api.trials.acquire()).await {
        Ok(Ok(permit)) => Ok(permit),
        _ => Err(errors::overloaded("overloaded_trials", OVERLOAD_RETRY_DELAY)),
    }
}

/// The newest definitions of a workspace's audiences.
pub(super) fn newest_audience_definitions(api: &ApiContext, workspace: &str) -> Vec<Arc<Audience>> {
    let view = api.catalog.newest_view();
    let saved =
        view.workspace(workspace).map(|space| space.audiences.all()).unwrap_or_default().iter();
    saved.map(|saved| saved.audience.clone()).collect()
}

/// Runs the test file of a request.
///
/// # Errors
/// There is no room, or it takes longer than the call may.
pub(crate) async fn run_test_file(
    api: &ApiContext,
    call: &CallContext,
    workspace: &str,
    known: CompileContext,
    request: v1::TryRequest,
) -> Result<v1::TryResponse, Status> {
    let _room = acquire_trial_permit(api, call).await?;
    let until = call.until.into_std();
    let workspace = workspace.to_owned();
    check_unsaved_templates(&request)?;
    super::emails::check_request(api, request.edited.as_ref())?;
    let templates = (api.actions.templates(&workspace))
        .with_unsaved_templates(&request.unsaved_templates)
        .with_edited_emails(super::emails::listed(request.edited.as_ref()));
    let audiences = newest_audience_definitions(api, &workspace);
    let purchases = api.catalog.newest_view().workspace_or_empty(&workspace).purchase_rules.clone();
    let run = move || run(&workspace, &known, templates, &audiences, purchases, &request, until);
    // A test file can define any number of audiences and versions.
    tokio::task::spawn_blocking(|| allowance::with_limits(run))
        .await
        .map_err(|e| with_reason(Code::Internal, "internal", e.to_string()))?
        .map_err(|why| errors::invalid_field("text", why))
}

fn check_unsaved_templates(request: &v1::TryRequest) -> Result<(), Status> {
    let max_count = limits::MAX_UNSAVED_TEMPLATES_PER_TRIAL;
    let max_bytes = limits::MAX_UNSAVED_TEMPLATE_BYTES_PER_TRIAL;
    let bytes: usize = request.unsaved_templates.values().map(String::len).sum();
    if request.unsaved_templates.len() > max_count || bytes > max_bytes {
        let why =
            format!("expected at most {max_count} templates, with {max_bytes} bytes in total");
        return Err(errors::invalid_field("unsaved_templates", why));
    }
    Ok(())
}

/// An email's subject and warnings, or the error with which it fails.
type RenderResult = Result<(String, Vec<String>), String>;

/// Renders the emails of a trial, and keeps each result until its step is shown.
struct EmailRenderer {
    workspace: String,
    journey: Arc<CompiledJourney>,
    templates: Library,
    /// By execution id and action number.
    rendered: RefCell<HashMap<(String, u64), RenderResult>>,
}

impl EmailRenderer {
    fn check(
        &self,
        recorded: &RecordedAction,
        customer: &Customer,
        execution: &Execution,
    ) -> Result<(), String> {
        if !recorded.action.kind.has_destination(Destination::Relay) {
            return Ok(());
        }
        let action = &recorded.action;
        let is_staff = message::action_at(&self.journey, &action.place)
            .is_some_and(|a| message::is_staff_email(a, customer));
        let to = Recipient::new(customer, execution, &self.journey.base, recorded.at);
        let mut rendered =
            preview::dry_run(action, &self.templates, to.with_staff_reader(is_staff));
        let needs_consent = message::action_at(&self.journey, &action.place)
            .is_some_and(|a| !a.options.required && !message::is_staff_email(a, customer));
        if needs_consent && consent::unsubscribed_at(customer).is_some() {
            // Production skips this message before it renders it, so it cannot fail.
            let (subject, _) = rendered.unwrap_or_default();
            rendered = Ok((subject, vec![preview::UNSUBSCRIBED_WARNING.to_owned()]));
        }
        let id = recorded.execution.id(&self.workspace).to_string();
        let mut all = self.rendered.borrow_mut();
        all.insert((id, recorded.number), rendered.clone());
        rendered.map(drop)
    }

    fn add_rendered_emails_to_step(&self, step: &mut v1::TriedStep) {
        let mut rendered = self.rendered.take();
        for action in &mut step.actions {
            match rendered.remove(&(action.execution.clone(), action.number)) {
                Some(Ok(email)) => (action.subject, action.warnings) = email,
                Some(Err(error)) => action.error = error,
                None => {}
            }
        }
    }
}

fn run(
    workspace: &str,
    known: &CompileContext,
    templates: Library,
    audiences: &[Arc<Audience>],
    purchases: Arc<PurchaseRules>,
    request: &v1::TryRequest,
    until: std::time::Instant,
) -> v1::TryResponse {
    let checked = match Journey::compile(&request.text, known) {
        Ok(checked) => checked,
        Err(problems) => {
            return v1::TryResponse {
                problems: problems.iter().map(problem_to_proto).collect(),
                ..Default::default()
            };
        }
    };
    let late = move || {
        let late = std::time::Instant::now() >= until;
        late.then(|| "the tests ran out of time; shorten them".to_owned())
    };
    let mut bytes = 0;

    // A test has its own clock, but stands for signals that have yet to arrive.
    let mut compiled = checked.compiled;
    compiled.catches_up_since = None;
    let compiled = Arc::new(compiled);
    let emails = Rc::new(EmailRenderer {
        workspace: workspace.to_owned(),
        journey: compiled.clone(),
        templates,
        rendered: RefCell::default(),
    });
    let checker = Rc::clone(&emails);
    let check: ActionCheck<'static> =
        Rc::new(move |action, customer, execution| checker.check(action, customer, execution));

    let tests = &request.tests;
    let trial =
        run_trial(tests, &compiled, audiences, Some(purchases), late, Some(&check), |step| {
            let mut step = step_to_proto(workspace, step);
            emails.add_rendered_emails_to_step(&mut step);
            bytes += step.encoded_len();
            match late() {
                Some(late) => Err(late),
                None if bytes > limits::MAX_TEST_OUTPUT_BYTES => Err(format!(
                    "the output up to this step exceeds {} bytes; shorten the tests",
                    limits::MAX_TEST_OUTPUT_BYTES
                )),
                None => Ok(step),
            }
        });

    let as_expected = |step: &v1::TriedStep| step.failures.is_empty();
    let passed =
        trial.problems.is_empty() && trial.tests.iter().flat_map(|t| &t.steps).all(as_expected);
    v1::TryResponse {
        journey: compiled.name.clone(),
        problems: checked.warnings.iter().map(problem_to_proto).collect(),
        test_problems: trial.problems.iter().map(problem_to_proto).collect(),
        tests: trial
            .tests
            .into_iter()
            .map(|test| v1::TriedTest {
                name: test.name,
                line: test.line,
                start: test.start.0,
                next: Some(next_to_proto(workspace, &test.next)),
                steps: test.steps,
                warning: String::new(),
            })
            .collect(),
        passed,
        as_test: trial.as_test,
    }
}
