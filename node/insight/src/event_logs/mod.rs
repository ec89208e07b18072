//! The EventLogs service, which reads uploaded event logs with the reader of `signal import`.

mod register;

pub(crate) use register::register;

use crate::limits;
use crate::paths::definitions;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use prost::Message as _;
use sojourn_engine::request::CustomerInput;
use sojourn_formats::{
    ImportConsentReader, ImportDefinition, LogScope, LogUpload, Reader, Row, Spool, SpooledRows,
    TypeNames, UploadOutline, read_until,
};
use sojourn_journey::feature::Feature;
use sojourn_node_journeys::executions::run_blocking_read;
use sojourn_node_journeys::lists::sources::import_sources;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_node_runtime::signal_types::sync;
use sojourn_proto::v1;
use std::collections::{BTreeSet, HashSet};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tonic::Status;

/// The events and the rejected rows that a preview lists.
const MAX_PREVIEW_EVENTS: usize = 10;
const MAX_PREVIEW_REJECTIONS: usize = 100;
/// The characters of a message that a preview shows. Messages quote cells, which may be huge.
const MAX_MESSAGE_CHARS: usize = 1_000;
/// A batch ends at this many signals or bytes, so that it is acknowledged quickly.
const MAX_BATCH_SIGNALS: usize = 500;
const MAX_BATCH_BYTES: usize = 1 << 20;
/// How long a conversion waits for its client to take the next batch.
const CLIENT_READ_TIMEOUT: Duration = Duration::from_secs(30);

service!(EventLogsService);

/// A request with what the workspace knows that affects it.
struct ConversionJob {
    request: v1::EventLogRequest,
    type_names: TypeNames,
    /// The connected applications whose orders can be imported.
    shops: Vec<v1::ImportSource>,
    titles: Vec<v1::TypeTitle>,
    /// The definition that the request names.
    definition: ImportDefinition,
    /// The texts of all of the workspace's definitions.
    definition_texts: Vec<String>,
    has_separate_logs: bool,
    /// When reading the file stops.
    until: std::time::Instant,
    _turn: OwnedSemaphorePermit,
}

impl EventLogsService {
    pub(crate) async fn preview(
        &self,
        call: CallContext,
        request: v1::EventLogRequest,
    ) -> Result<v1::EventLogPreview, Status> {
        let job = self.prepare_job(&call, request).await?;
        run_blocking_read(move || Ok(job.read(None).0)).await
    }

    pub(crate) async fn convert(
        &self,
        call: CallContext,
        request: v1::EventLogRequest,
    ) -> Result<BoxStream<'static, Result<v1::ConvertEventLogResponse, Status>>, Status> {
        let job = self.prepare_job(&call, request).await?;
        let (sender, receiver) = mpsc::channel(1);
        let runtime = tokio::runtime::Handle::current();
        tokio::task::spawn_blocking(move || {
            let send = |response| {
                runtime.block_on(sender.send_timeout(response, CLIENT_READ_TIMEOUT)).is_ok()
            };
            if let Err(error) = job.convert(&|response| send(Ok(response))) {
                send(Err(Status::resource_exhausted(error.to_string())));
            }
        });
        let closing = self.api.closing.clone().cancelled_owned();
        let responses = tokio_stream::wrappers::ReceiverStream::new(receiver);
        Ok(responses.take_until(closing).boxed())
    }

    async fn prepare_job(
        &self,
        call: &CallContext,
        mut request: v1::EventLogRequest,
    ) -> Result<ConversionJob, Status> {
        let api = &self.api;
        let space = validate_workspace(&request.workspace)?;
        if request.file.len() > limits::MAX_EVENT_LOG_BYTES {
            let text = "it is larger than 15 MiB: compress it, or use `sojourn signal import`";
            return Err(errors::invalid_field("file", text));
        }
        sync::pull_if_stale(&api.membership).await;
        let titles = sojourn_node_runtime::signal_types::titles::list(api, space).titles;
        let in_use = api.shards.signal_types.types(space).types.into_iter();
        let titled = titles.iter().map(|one| (one.r#type.clone(), one.title.clone()));
        let type_names = TypeNames::of_workspace(titled, in_use.map(|one| one.r#type));
        let mut shops = import_sources(api, space);
        shops.retain(|source| !source.orders_help.is_empty());

        let has_separate_logs = api.catalog.level().has(Feature::SeparateEventLogs);
        let scope = if has_separate_logs { LogScope::Own } else { LogScope::All };
        let published = definitions::get(api, space, &request.definition).ok();
        let definition =
            ImportDefinition::new(&request.definition, published.map(|one| one.text), scope);
        let definition_texts = definitions::texts(api, space);

        let zone = api.catalog.state().workspaces.get(space).map(|one| one.time_zone.clone());
        let mapping = request.mapping.get_or_insert_default();
        if mapping.time_zone.is_empty() {
            mapping.time_zone = zone.unwrap_or_else(|| "UTC".to_owned());
        }

        let turn = tokio::time::timeout_at(call.until, api.trials.clone().acquire_owned()).await;
        let Ok(Ok(turn)) = turn else {
            return Err(errors::overloaded("overloaded_trials", Duration::from_secs(1)));
        };
        Ok(ConversionJob {
            request,
            type_names,
            shops,
            titles,
            definition,
            definition_texts,
            has_separate_logs,
            until: call.for_upload().until.into_std(),
            _turn: turn,
        })
    }
}

impl ConversionJob {
    /// Reads the whole file, and puts its valid rows in `spool`. A file that takes too long is
    /// reported as a problem.
    fn read(
        &self,
        spool: Option<&mut Spool>,
    ) -> (v1::EventLogPreview, Option<ImportConsentReader>) {
        read_until(self.until, || self.read_file(spool)).unwrap_or_else(|timeout| {
            let preview = v1::EventLogPreview {
                problem: timeout.to_string(),
                mapping: Some(self.request.mapping.clone().unwrap_or_default()),
                ..Default::default()
            };
            (preview, None)
        })
    }

    fn read_file(
        &self,
        spool: Option<&mut Spool>,
    ) -> (v1::EventLogPreview, Option<ImportConsentReader>) {
        let request = &self.request;
        let mut preview = v1::EventLogPreview::default();
        let upload = LogUpload::new(&request.file_name, request.file.clone())
            .with_orders(self.shops.clone(), request.propose_orders)
            .with_definition(self.definition.clone());
        let mapping = request.mapping.clone().unwrap_or_default();
        let reader = upload.open(mapping, request.propose, self.type_names.clone(), &mut preview);
        let layout = preview.clone();
        let consent = reader.as_ref().ok().and_then(Reader::consent).cloned();
        let preview = match reader.and_then(|reader| self.summarise(reader, spool, &mut preview)) {
            Ok(()) => preview,
            Err(problem) => v1::EventLogPreview { problem: truncate_message(&problem), ..layout },
        };
        (preview, consent)
    }

    fn summarise(
        &self,
        mut reader: Reader,
        mut spool: Option<&mut Spool>,
        preview: &mut v1::EventLogPreview,
    ) -> Result<(), String> {
        let mut customers = HashSet::new();
        let mut types = BTreeSet::new();
        let mut until = i64::MIN;
        while let Some(row) = reader.next_row()? {
            if preview.events + preview.rejected == limits::MAX_EVENT_LOG_ROWS {
                return Err("it has more than 500,000 rows: use `sojourn signal import`".to_owned());
            }
            let (customer, signal) = match self.validate_row(&row) {
                Ok(checked) => checked,
                Err(reason) => {
                    preview.rejected += 1;
                    if preview.rejections.len() < MAX_PREVIEW_REJECTIONS {
                        let reason = truncate_message(&reason);
                        preview.rejections.push(v1::EventLogRejection { line: row.line, reason });
                    }
                    continue;
                }
            };

            preview.events += 1;
            customers.insert(customer);
            until = until.max(signal.time.unwrap_or_default());
            if !types.contains(&signal.r#type) {
                if types.len() == limits::MAX_TITLES_PER_WORKSPACE {
                    return Err(
                        "it has more than 4,096 activities: check that the right column names them"
                            .to_owned(),
                    );
                }
                types.insert(signal.r#type.clone());
            }
            if preview.first_events.len() < MAX_PREVIEW_EVENTS {
                preview
                    .first_events
                    .push(v1::Signal { data: Default::default(), ..signal.clone() });
            }
            if let Some(spool) = &mut spool {
                spool.push(0, &row).map_err(|error| error.to_string())?;
            }
        }

        preview.customers = customers.len() as u64;
        preview.orders = reader.order_summary().cloned();
        let routine = reader.routine_notes();
        preview.routine_notes = routine.iter().map(|note| truncate_message(note)).collect();
        preview.notes = reader.notes().iter().map(|note| truncate_message(note)).collect();
        if let Some(consent) = reader.consent() {
            preview.notes.extend(consent.notes().iter().map(|note| truncate_message(note)));
            let (opt_outs, suppressions) = consent.pending();
            preview.opt_outs = opt_outs as u64;
            preview.suppressions = suppressions as u64;
        }

        let titles = reader.titles().filter(|(kind, _)| types.contains(*kind));
        preview.titles = titles
            .map(|(kind, title)| v1::TypeTitle { r#type: kind.to_owned(), title: title.to_owned() })
            .collect();
        preview.types = types.iter().cloned().collect();
        preview.definition_exists = self.definition.published().is_some();
        // A shop's orders are recorded without a path definition.
        let is_export = preview.mapping.as_ref().is_some_and(|used| !used.orders_of.is_empty());
        if !types.is_empty() && !is_export {
            self.plan_definition(&types, until, preview);
        }
        Ok(())
    }

    /// Adds the definition to publish, and the logs that the file could be added to instead.
    fn plan_definition(
        &self,
        types: &BTreeSet<String>,
        until: i64,
        preview: &mut v1::EventLogPreview,
    ) {
        let outline = UploadOutline::new(&self.request.file_name, preview, until);
        preview.earlier_logs = outline.earlier_logs(&self.definition_texts, &self.titles);

        let record = self.has_separate_logs.then(|| outline.to_record());
        let published = self.definition.published().unwrap_or_default();
        match self.definition.text_covering(types, record) {
            Ok(text) => preview.definition_text = text.unwrap_or_else(|| published.to_owned()),
            Err(problem) => preview.definition_problem = truncate_message(&problem),
        }
    }

    /// A row's signal and the hash of its customer, if sending it will not be refused. A refused
    /// last row would leave the customer's history unfinished.
    fn validate_row<'r>(&self, row: &'r Row) -> Result<(u64, &'r v1::Signal), String> {
        let signal = &row.signal.as_ref().map_err(ToString::to_string)?.wire;
        if signal.time.is_none() {
            return Err("it has no time".to_owned());
        }
        let (customer, _) = CustomerInput::signal(&self.request.workspace, signal.clone())
            .map_err(|error| errors::invalid_fields(&error).message().to_owned())?;
        Ok((customer.hash, signal))
    }

    /// Passes the responses to `send`, until that returns `false`.
    fn convert(&self, send: &dyn Fn(v1::ConvertEventLogResponse) -> bool) -> std::io::Result<()> {
        let mapping = self.request.mapping.clone().unwrap_or_default();
        let mut spool = Spool::new(true).with_stage_columns(&mapping.stage_columns).by_customer();
        let (preview, consent) = self.read(Some(&mut spool));
        let is_readable = preview.problem.is_empty();
        if !send(v1::ConvertEventLogResponse { preview: Some(preview), ..Default::default() })
            || !is_readable
        {
            return Ok(());
        }

        while let Some(consent) = consent.as_ref().filter(|consent| consent.pending().1 > 0) {
            let suppressions = consent.take_suppressions(MAX_BATCH_SIGNALS);
            if !send(v1::ConvertEventLogResponse { suppressions, ..Default::default() }) {
                return Ok(());
            }
        }

        let mut rows = spool.rows()?;
        let mut next = next_signal(&mut rows)?;
        let mut signals = Vec::new();
        let mut bytes = 0;
        while let Some((customer, mut signal)) = next {
            next = next_signal(&mut rows)?;
            signal.set_history(match &next {
                Some((following, _)) if *following == customer => v1::History::More,
                _ => v1::History::Last,
            });
            bytes += signal.encoded_len();
            signals.push(signal);
            if signals.len() == MAX_BATCH_SIGNALS || bytes >= MAX_BATCH_BYTES || next.is_none() {
                bytes = 0;
                if !send(v1::ConvertEventLogResponse {
                    signals: std::mem::take(&mut signals),
                    ..Default::default()
                }) {
                    return Ok(());
                }
            }
        }

        // These come last, so that a customer's history does not see an opt-out before its time.
        while let Some(consent) = consent.as_ref().filter(|consent| consent.pending().0 > 0) {
            let opt_outs = consent
                .take_opt_outs(MAX_BATCH_SIGNALS)
                .into_iter()
                .map(|signal| v1::Signal { history: v1::History::Last.into(), ..signal.wire })
                .collect();
            if !send(v1::ConvertEventLogResponse { opt_outs, ..Default::default() }) {
                break;
            }
        }
        Ok(())
    }
}

fn next_signal(rows: &mut SpooledRows) -> std::io::Result<Option<(u64, v1::Signal)>> {
    Ok(rows.next_row()?.and_then(|next| Some((next.customer, next.row.signal.ok()?.wire))))
}

fn truncate_message(message: &str) -> String {
    message.chars().take(MAX_MESSAGE_CHARS).collect()
}
