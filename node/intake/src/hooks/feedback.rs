//! Adds the delivery failures and complaints that a provider reports to the message records. After
//! a hard bounce or a complaint, the address is already suppressed by then.
//!
//! As with opt-outs, a request is acknowledged only once its reports are stored, and the node keeps
//! trying by itself.

mod repeated_bounces;
mod transactional;

use super::HooksService;
use super::opt_outs::IndexedOptOut;
use futures::future::join_all;
use serde_json::json;
use sojourn_engine::actions::email::message_id;
use sojourn_engine::catalog::address::{Recipients, normalize};
use sojourn_engine::convert::value::identifier_from_proto;
use sojourn_engine::messages::{
    build_email_signal, events_of, fold_into_records, is_customer_email, read_customer_history,
};
use sojourn_engine::request::{CustomerInput, Reply};
use sojourn_formats::hook::{OptOut, Reason};
use sojourn_journey::customers::contact::EMAIL_CHANNEL;
use sojourn_journey::customers::contact::reader::strip_display_name;
use sojourn_journey::data::signal::{FEEDBACK, FEEDBACK_SOURCE, Identifier};
use sojourn_journey::data::time::Span;
use sojourn_journey::language::action_kind::Destination;
use sojourn_node_journeys::customers::CustomersService;
use sojourn_node_journeys::executions::read_error_status;
use sojourn_node_journeys::linking::customer_or_empty;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{CatalogHook, PastRequest};
use sojourn_proto::v1::{self, MessageEvent, MessageRecord, MessageStatus, message_event::Kind};
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tonic::{Code, Status};

/// How long a request waits for its reports to be recorded.
const RECORD_TIMEOUT: Duration = Duration::from_secs(4);
/// The seconds before each attempt.
const RETRY_DELAYS_SECONDS: [u64; 8] = [0, 1, 1, 3, 10, 30, 120, 600];
/// The attempts that wait for an email whose acceptance may not have been recorded yet.
const ATTEMPTS_AWAITING_SEND_RECORD: usize = 2;
/// The reports that can wait on one node, and those that are looked up at the same time.
const MAX_QUEUED_REPORTS: usize = 100_000;
const MAX_CONCURRENT_REPORTS: usize = 16;
/// A search stops once it has found this many customers with the address.
const MAX_CANDIDATE_CUSTOMERS: usize = 1_000;
const MAX_NOTE_CHARS: usize = 200;
/// How long after an email it can bounce, or cause a complaint.
const BOUNCE_WINDOW: Span = Span::from_seconds(7 * 86_400);
const COMPLAINT_WINDOW: Span = Span::from_seconds(90 * 86_400);
/// How much a provider's time may lag, because it is rounded down to seconds and comes from another
/// clock.
const MAX_PROVIDER_CLOCK_LAG: Span = Span::from_seconds(2);
/// How long after the relay accepted an email that may be recorded.
const MAX_SEND_RECORDING_DELAY: Span = Span::from_seconds(60);
/// How long a relay may queue an email, such as a large broadcast's, before the provider accepts it.
const MAX_RELAY_QUEUE_DELAY: Span = Span::from_seconds(6 * 3_600);

/// Emails that are this close together belong to one mailing.
const SAME_MAILING_WINDOW: Span = Span::from_seconds(3_600);
const DAY: Span = Span::from_seconds(86_400);

/// The event that sent an email, and its customer's key.
type SentEmail = (MessageEvent, Identifier);

/// Bounds the reports on one node.
pub struct FeedbackLimits {
    waiting: Arc<Semaphore>,
    running: Semaphore,
}

impl Default for FeedbackLimits {
    fn default() -> FeedbackLimits {
        FeedbackLimits {
            waiting: Arc::new(Semaphore::new(MAX_QUEUED_REPORTS)),
            running: Semaphore::new(MAX_CONCURRENT_REPORTS),
        }
    }
}

/// A bounce or complaint.
struct FeedbackReport {
    /// In normalised form.
    address: String,
    time: i64,
    is_complaint: bool,
    opt_out: OptOut,
}

/// Starts recording a request's bounces and complaints, which continues even if the result is not
/// awaited. The result has the positions of the events that the sender must deliver again.
pub(super) fn start_recording(
    service: &HooksService,
    hook: &CatalogHook,
    opt_outs: &[IndexedOptOut],
) -> impl Future<Output = Vec<usize>> + use<> {
    let mut positions = Vec::new();
    let mut reports = Vec::new();
    for (position, opt_out) in opt_outs {
        if let Some(report) = FeedbackReport::from_opt_out(opt_out)
            && !service.searched.is_reported(hook, opt_out)
        {
            service.searched.insert(hook, opt_out);
            positions.push(*position);
            reports.push(report);
        }
    }

    let waiting = service.feedback.waiting.clone();
    let permit =
        waiting.try_acquire_many_owned(reports.len() as u32).ok().filter(|_| !reports.is_empty());
    let task = permit.map(|permit| {
        let service = service.clone();
        let hook = hook.clone();
        tokio::spawn(async move {
            let _permit = permit;
            let recording = Box::pin(record_all(&service, &hook, reports));
            service.api.closing.run_until_cancelled(recording).await
        })
    });

    async move {
        if let Some(task) = task
            && let Ok(Ok(Some(true))) = tokio::time::timeout(RECORD_TIMEOUT, task).await
        {
            positions.clear();
        }
        positions
    }
}

/// Returns whether every report was recorded.
async fn record_all(
    service: &HooksService,
    hook: &CatalogHook,
    mut reports: Vec<FeedbackReport>,
) -> bool {
    for (attempt, pause) in RETRY_DELAYS_SECONDS.into_iter().enumerate() {
        tokio::time::sleep(Duration::from_secs(pause)).await;
        let mut queue = std::mem::take(&mut reports);
        while !queue.is_empty() {
            let mut each = Vec::new();
            for report in queue.drain(..queue.len().min(MAX_CONCURRENT_REPORTS)) {
                each.push(try_record_report(
                    service,
                    hook,
                    report,
                    attempt < ATTEMPTS_AWAITING_SEND_RECORD,
                ));
            }
            let failed = join_all(each).await;
            reports.extend(failed.into_iter().flatten());
        }
        if reports.is_empty() {
            return true;
        }
    }
    tracing::warn!(
        workspace = hook.workspace,
        count = reports.len(),
        "bounces or complaints could not be added to the message records"
    );
    false
}

/// Returns the report if it needs another attempt.
async fn try_record_report(
    service: &HooksService,
    hook: &CatalogHook,
    report: FeedbackReport,
    is_patient: bool,
) -> Option<FeedbackReport> {
    let _turn = service.feedback.running.acquire().await;
    // An earlier delivery of the request may have got here first.
    if service.searched.is_reported(hook, &report.opt_out) {
        return None;
    }
    let recorded = Box::pin(report.record(&service.api, hook, is_patient)).await;
    // No retry can repair an invalid identifier or address.
    if recorded.is_err_and(|status| status.code() != Code::InvalidArgument) {
        return Some(report);
    }
    service.searched.set_reported(hook, &report.opt_out);
    None
}

/// The keys of the customers who have this normalised address as an identifier or attribute.
pub(super) async fn find_customers_by_address(
    api: &Arc<ApiContext>,
    workspace: &str,
    address: &str,
) -> Result<Vec<Identifier>, Status> {
    let customers = CustomersService::from(api.clone());
    let mut keys = Vec::new();
    let mut request = v1::ListCustomersRequest {
        workspace: workspace.to_owned(),
        search: address.to_owned(),
        ..Default::default()
    };

    loop {
        let page = Box::pin(customers.list(CallContext::internal(), request.clone())).await?;
        for found in page.customers {
            // The search also finds longer addresses that contain this one.
            let mut texts =
                found.identifiers.iter().map(|one| &one.value).chain(found.matches.values());
            if texts.any(|text| Recipients::read(text).addresses.iter().any(|one| one == address)) {
                keys.extend(found.identifiers.first().cloned().map(identifier_from_proto));
            }
        }

        if page.next_page_token.is_empty() || keys.len() >= MAX_CANDIDATE_CUSTOMERS {
            return Ok(keys);
        }
        request.page_token = page.next_page_token;
    }
}

impl FeedbackReport {
    fn from_opt_out(opt_out: &OptOut) -> Option<FeedbackReport> {
        let address = normalize(opt_out.address.as_deref()?).ok()?;
        let is_report = match opt_out.reason {
            Reason::HardBounce | Reason::Complaint => address.contains('@'),
            Reason::SoftBounce | Reason::Blocked | Reason::Dropped => true,
            Reason::Unsubscribed | Reason::Deleted => false,
        };
        is_report.then(|| FeedbackReport {
            address,
            time: opt_out.time.unwrap_or_default(),
            is_complaint: opt_out.reason == Reason::Complaint,
            opt_out: opt_out.clone(),
        })
    }

    /// The reason that the message's record shows.
    fn describe_failure(&self) -> String {
        let note = String::from_iter(self.opt_out.note.chars().take(MAX_NOTE_CHARS));
        let kind = self.opt_out.reason.name().replace('_', " ");
        match self.opt_out.reason {
            Reason::HardBounce => note,
            _ if note.is_empty() => kind,
            _ => format!("{kind}: {note}"),
        }
    }

    /// Ranks a message by how well it fits the provider's subject and time of sending. All
    /// messages rank alike if the report has neither.
    fn message_match_rank(&self, subject: &str, sent_at: i64) -> (bool, Option<Reverse<u64>>) {
        let has_subject = self.opt_out.subject.as_deref() == Some(subject);
        (has_subject, self.opt_out.sent_at.map(|stated| Reverse(stated.abs_diff(sent_at))))
    }

    /// The type of its common signal.
    fn signal_type(&self) -> &'static str {
        if self.is_complaint { "email.complained" } else { "email.bounced" }
    }

    /// The valid identifiers that its event names.
    fn customer_keys(&self) -> Vec<Identifier> {
        self.opt_out
            .identifiers
            .iter()
            .filter_map(|one| Identifier::new(&one.name, &one.value).ok())
            .collect()
    }

    /// Whether it quotes the `Message-ID` for this idempotency key, or the provider's own ID.
    fn quotes_message_id(&self, key: &str, provider_id: &str) -> bool {
        self.opt_out.message_ids.contains(&message_id(key))
            || self.opt_out.provider_id.as_deref() == Some(provider_id)
    }

    /// Whether it would name this message if it were about it. An ID of another length comes from
    /// another system, such as a local relay that forwards to the provider.
    fn has_comparable_id(&self, message: &MessageRecord) -> bool {
        let stated = self.opt_out.provider_id.as_ref();
        self.opt_out.has_message_id
            || stated.is_some_and(|id| id.len() == message.provider_id.len())
    }

    /// Whether the report can be about a message, provided that it was sent.
    fn may_be_about_message(&self, message: &MessageRecord) -> bool {
        let within = if self.is_complaint { COMPLAINT_WINDOW } else { BOUNCE_WINDOW };
        let period = match self.opt_out.sent_at {
            Some(stated) => stated - MAX_RELAY_QUEUE_DELAY.0..=stated + MAX_SEND_RECORDING_DELAY.0,
            None => self.time.saturating_sub(within.0)..=self.time + MAX_SEND_RECORDING_DELAY.0,
        };
        let is_timely = message.created_at <= self.time + MAX_PROVIDER_CLOCK_LAG.0
            && message.sent_at.is_none_or(|at| period.contains(&at));

        // Only a failure of one message needs its subject, which the record may have shortened.
        let fits_subject = self.opt_out.reason.suppresses()
            || self.opt_out.subject.iter().all(|stated| stated.starts_with(message.subject.trim()));
        let is_likely = is_timely && fits_subject && !self.has_comparable_id(message);

        (self.quotes_message_id(&message.id, &message.provider_id) || is_likely)
            && normalize(&message.address).is_ok_and(|address| address == self.address)
    }

    /// Finds the email that the report names, or else the likeliest one. In that case, a bounce
    /// also covers its copies for other customers who share the address, unless one of them was
    /// opened: then it is about mail that another system sent.
    async fn find_emails(
        &self,
        api: &Arc<ApiContext>,
        workspace: &str,
        is_patient: bool,
    ) -> Result<Vec<SentEmail>, Status> {
        let is_other_senders = self.opt_out.has_message_id
            && self.opt_out.message_ids.is_empty()
            && self.opt_out.provider_id.is_none();
        if is_other_senders {
            return Ok(Vec::new());
        }

        let name = if self.address.contains('@') { EMAIL_CHANNEL } else { "phone" };
        let mut keys = BTreeSet::from_iter(Identifier::new(name, &self.address));
        keys.extend(self.customer_keys());
        let mut found = self.latest_emails_of(api, workspace, keys.clone(), is_patient).await?;
        if !found.iter().any(|((sent, _), _)| self.quotes_message_id(&sent.id, &sent.provider_id)) {
            let mut others = BTreeSet::from_iter(
                find_customers_by_address(api, workspace, &self.address).await?,
            );
            let since = self.time.saturating_sub(BOUNCE_WINDOW.0);
            others
                .extend(transactional::find_customers(api, workspace, &self.address, since).await?);
            found.extend(self.latest_emails_of(api, workspace, &others - &keys, is_patient).await?);
        }

        if let Some((named, _)) =
            found.iter().find(|((sent, _), _)| self.quotes_message_id(&sent.id, &sent.provider_id))
        {
            return Ok(vec![named.clone()]);
        }

        let all = found.iter().map(|((sent, _), _)| sent);
        if let Some(latest) = all
            .max_by_key(|sent| (self.message_match_rank(&sent.subject, sent.time), sent.time))
            .cloned()
        {
            let is_copy = |sent: &MessageEvent| {
                (&sent.journey, &sent.place) == (&latest.journey, &latest.place)
                    && (latest.time - sent.time).abs() <= SAME_MAILING_WINDOW.0
            };
            found.retain(|((sent, _), _)| {
                sent.id == latest.id || (!self.is_complaint && is_copy(sent))
            });
        }

        if !self.is_complaint && found.iter().any(|(_, is_opened)| *is_opened) {
            found.clear();
        }
        Ok(found.into_iter().map(|(email, _)| email).collect())
    }

    /// Whether a live journey has the address as a fixed staff recipient.
    fn is_about_staff(&self, api: &ApiContext, workspace: &str) -> bool {
        let view = api.catalog.newest_view();
        view.workspace(workspace)
            .into_iter()
            .flat_map(|space| space.journeys.values())
            .filter(|journey| !journey.deleted)
            .filter_map(|journey| journey.live()?.compiled.clone().ok())
            .any(|journey| {
                journey
                    .actions()
                    .filter(|action| {
                        action.kind.has_destination(Destination::Relay)
                            && action.options.internal != Some(false)
                    })
                    .filter_map(|action| action.to.as_ref())
                    .any(|to| {
                        normalize(strip_display_name(&to.source)).is_ok_and(|to| to == self.address)
                    })
            })
    }

    /// Each of these customers' named or likeliest email, and whether it was opened.
    async fn latest_emails_of(
        &self,
        api: &Arc<ApiContext>,
        workspace: &str,
        keys: BTreeSet<Identifier>,
        is_patient: bool,
    ) -> Result<Vec<(SentEmail, bool)>, Status> {
        let mut found = Vec::new();
        for key in keys {
            let call = CallContext::internal();
            let customer = Box::pin(customer_or_empty(api, &call, workspace, &key)).await?;
            let events = events_of(&*api.router, workspace, &customer, call.until)
                .await
                .map_err(|error| read_error_status(&error))?;

            let mut fitting = fold_into_records(events.clone());
            fitting.retain(|message| self.may_be_about_message(message));
            let is_named = |one: &MessageRecord| self.quotes_message_id(&one.id, &one.provider_id);
            if fitting.iter().any(is_named) {
                fitting.retain(is_named);
            }
            if is_patient
                && fitting.iter().any(|message| message.status() == MessageStatus::Waiting)
            {
                return Err(Status::unavailable("an email to the address may just have been sent"));
            }

            // A report is a repeat if nothing has been sent since the previous one.
            let latest = fitting.iter().max_by_key(|message| {
                let reported =
                    if self.is_complaint { message.complained_at } else { message.bounced_at };
                message.sent_at.map(|at| {
                    (self.message_match_rank(&message.subject, at), reported.unwrap_or(at))
                })
            });
            if let Some(latest) = latest {
                let sent = events
                    .into_iter()
                    .find(|event| event.kind() == Kind::Sent && event.id == latest.id);
                found.extend(sent.map(|sent| ((sent, customer.key), latest.opened_at.is_some())));
            }
        }
        Ok(found)
    }

    /// Whether a report without an email raises the common signal. Providers repeat reports,
    /// sometimes with another time.
    async fn should_raise_signal(
        &self,
        api: &Arc<ApiContext>,
        workspace: &str,
    ) -> Result<bool, Status> {
        let is_wanted = self.opt_out.raises_signal && !self.is_about_staff(api, workspace);
        let Some(key) = self.customer_keys().into_iter().next().filter(|_| is_wanted) else {
            return Ok(false);
        };
        let call = CallContext::internal();
        let customer = Box::pin(customer_or_empty(api, &call, workspace, &key)).await?;
        let request = PastRequest {
            types: [(self.signal_type().to_owned(), i64::MAX)].into(),
            ..PastRequest::default()
        };
        let earlier =
            read_customer_history(&*api.router, workspace, &customer, request, call.until)
                .await
                .map_err(|error| read_error_status(&error))?
                .signals;
        Ok(earlier.iter().all(|one| one.occurred.abs_diff(self.time) >= DAY.0.unsigned_abs()))
    }

    /// The signal for the email's record, and the common one if the hook asks for it.
    fn signals(&self, email: Option<SentEmail>) -> Vec<v1::Signal> {
        let kind = self.signal_type();
        let mut data = json!({ "to": self.address });
        if !self.is_complaint {
            data["hard"] = json!(true);
            data["error"] = self.describe_failure().into();
        }

        let Some((email, key)) = email else {
            return vec![v1::Signal {
                id: format!("{kind}@{}", self.time / DAY.0),
                source: FEEDBACK_SOURCE.to_owned(),
                r#type: kind.to_owned(),
                identifiers: self.opt_out.identifiers.clone(),
                data: data.to_string().into(),
                ..v1::Signal::default()
            }];
        };

        let mut details = json!({ "complaint": self.is_complaint, "error": data["error"], "version": email.version });
        if !self.opt_out.reason.suppresses() {
            details["bounce_kind"] = json!(self.opt_out.reason.name());
            details["channel"] = json!(email.channel);
        }

        let mut signals = vec![v1::Signal {
            id: format!("{}.feedback.{kind}", email.id),
            source: FEEDBACK_SOURCE.to_owned(),
            ..build_email_signal(&email, &key, FEEDBACK, details)
        }];
        if self.opt_out.raises_signal && is_customer_email(&email) {
            signals.push(build_email_signal(&email, &key, kind, data));
        }
        signals
    }

    /// Records the report. Repeating this is safe, because the signals' IDs come from the email or
    /// the day.
    async fn record(
        &self,
        api: &Arc<ApiContext>,
        hook: &CatalogHook,
        is_patient: bool,
    ) -> Result<(), Status> {
        let workspace = hook.workspace.as_str();
        let emails = self.find_emails(api, workspace, is_patient).await?;
        if emails.is_empty() && self.should_raise_signal(api, workspace).await? {
            return self.send(api, workspace, None).await;
        }
        for email in emails {
            self.send(api, workspace, Some(email.clone())).await?;
            self.suppress_if_bounces_repeat(api, hook, &email).await?;
        }
        Ok(())
    }

    async fn send(
        &self,
        api: &ApiContext,
        workspace: &str,
        email: Option<SentEmail>,
    ) -> Result<(), Status> {
        let sent_at = email.as_ref().map_or(self.time, |(email, _)| email.time);
        for mut signal in self.signals(email) {
            signal.time = Some(self.time.max(sent_at));
            signal.unless_erased_since = Some(sent_at);
            let (customer, input) = CustomerInput::signal(workspace, signal)
                .map_err(|wrong| errors::invalid_fields(&wrong))?;
            let status = match api.send(customer, input, &CallContext::internal()).await {
                Reply::Receipt(_) => continue,
                other => errors::reply_to_status(other),
            };
            // The customer has been erased, or the provider has reported the same thing in other
            // words.
            if !matches!(status.code(), Code::FailedPrecondition | Code::AlreadyExists) {
                return Err(status);
            }
        }
        Ok(())
    }
}
