//! Reads an uploaded audience file, with column names proposed from the journey and the signal
//! catalogue.

use crate::executions::run_blocking_read;
use crate::limits;
use crate::lists::sources::import_sources;
use crate::uploads::file_error_status;
use prost::Message;
use sojourn_formats::{
    AudienceChannels, AudienceFile, ColumnHints, ConsentAnswers, ListOptions, read_until,
};
use sojourn_journey::customers::list_signal::RecipientListSignal;
use sojourn_journey::data::signal::IMPORTED;
use sojourn_journey::language::compiled::{Body, CompiledJourney, FactPath};
use sojourn_journey::language::expr::Expression;
use sojourn_journey::language::seen::is_built_in;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::signal_types::sync;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::time::Duration;
use tonic::Status;

/// What a workspace knows that affects how a list of people is read.
pub struct ListContext {
    /// The names that proposed columns follow.
    pub hints: ColumnHints,
    channels: AudienceChannels,
    topics: BTreeMap<String, String>,
    sources: Vec<v1::ImportSource>,
    time_fields: Vec<String>,
}

impl ListContext {
    /// `journey` may be empty. `signal` is the type to send to the people in it, or empty to enrol
    /// them.
    ///
    /// # Errors
    /// The journey has no live version.
    pub async fn load(
        api: &ApiContext,
        space: &str,
        purpose: v1::ListPurpose,
        journey: &str,
        signal: &str,
    ) -> Result<ListContext, Status> {
        let journey = match journey {
            "" => None,
            name => Some(super::live_version(api, space, name)?.1),
        };
        let signal = match signal {
            "" => RecipientListSignal::Entry,
            kind => RecipientListSignal::ToEnrolled(kind),
        };

        let is_import = purpose == v1::ListPurpose::Import;
        let hints = if is_import {
            import_hints(api, space).await
        } else {
            sync::pull_if_stale(&api.membership).await;
            column_hints(api.shards.signal_types.types(space), journey.as_deref(), signal)
        };

        let channels =
            journey.as_ref().map(|journey| super::channels::used_by_journey(api, space, journey));
        let time_fields = journey.as_ref().map(|journey| signal.time_fields(journey));
        Ok(ListContext {
            hints,
            channels: channels.unwrap_or_default(),
            topics: importable_topics(api, space),
            sources: if is_import { import_sources(api, space) } else { Vec::new() },
            time_fields: time_fields.unwrap_or_default(),
        })
    }

    /// Completes the options that the user has given.
    pub fn add_to(&self, options: &mut ListOptions) {
        options.channels = self.channels;
        options.topics.clone_from(&self.topics);
        options.sources.clone_from(&self.sources);
    }

    /// The columns that the user has chosen, or else a proposal.
    ///
    /// # Errors
    /// The file has a different number of columns.
    pub fn choose_columns(
        &self,
        file: &AudienceFile,
        chosen: Vec<v1::AudienceColumn>,
    ) -> Result<Vec<v1::AudienceColumn>, String> {
        if chosen.is_empty() { Ok(file.propose(&self.hints)) } else { file.describe(chosen) }
    }

    /// How a file is read with these columns, without its rows.
    pub fn describe(
        &self,
        file: &AudienceFile,
        columns: &[v1::AudienceColumn],
    ) -> v1::ReadAudienceResponse {
        v1::ReadAudienceResponse {
            columns: columns.to_vec(),
            topics: self.topics.clone(),
            total: file.row_count() as u32,
            notes: file.notes(columns, &self.hints),
            consent_columns: file.consent_columns(),
            lacks_consent_column: file.lacks_consent_column(),
            sources: self.sources.clone(),
            id_questions: file.id_questions(&self.hints),
            journey_fields: self.hints.data.keys().cloned().collect(),
            time_fields: self.time_fields.clone(),
            ..v1::ReadAudienceResponse::default()
        }
    }
}

pub(super) async fn read(
    api: &ApiContext,
    call: &CallContext,
    request: v1::ReadAudienceRequest,
) -> Result<v1::ReadAudienceResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    if request.file.len() > limits::MAX_AUDIENCE_FILE_BYTES {
        let text = "it is larger than 8 MiB: remove unused columns, or split it";
        return Err(errors::invalid_field("file", text));
    }

    let context =
        ListContext::load(api, space, request.purpose(), &request.journey, &request.signal).await?;

    let turn = tokio::time::timeout_at(call.until, api.trials.clone().acquire_owned()).await;
    let Ok(Ok(turn)) = turn else {
        let retry_after = Duration::from_secs(1);
        return Err(errors::overloaded("overloaded_trials", retry_after));
    };
    let until = call.for_upload().until.into_std();
    let page = run_blocking_read(move || {
        let _turn = turn;
        let read = || read_page(request, &context);
        read_until(until, read).map_err(|timeout| Status::deadline_exceeded(timeout.to_string()))?
    });
    page.await
}

fn read_page(
    request: v1::ReadAudienceRequest,
    context: &ListContext,
) -> Result<v1::ReadAudienceResponse, Status> {
    let answers = ConsentAnswers::parse(&request.consent)
        .map_err(|why| errors::invalid_field("consent", why))?;
    let mut options = ListOptions::default();
    options.purpose = request.purpose();
    options.consent = answers;
    options.name = request.file_name;
    options.encoding = request.encoding;
    options.sheet = Some(request.sheet).filter(|sheet| !sheet.is_empty());
    options.headings = request.headings;
    options.tags = request.tags;
    options.propose_lists_and_topics = request.propose_lists_and_topics;
    options.propose_personal_details = request.propose_personal_details;
    context.add_to(&mut options);
    let mut file = AudienceFile::from_upload(request.file, options).map_err(file_error_status)?;

    let columns = context
        .choose_columns(&file, request.columns)
        .map_err(|why| errors::invalid_field("columns", why))?;
    file.read_topics(&columns).map_err(|why| errors::invalid_field("file", why))?;
    let mut response = context.describe(&file, &columns);

    let mut bytes = 0;
    let mut index = 0;
    let read = file.each_row(&columns, &request.time_zone, |row| {
        response.rejected += u32::from(!row.error.is_empty() && !row.combined);
        let is_full = bytes >= limits::MAX_PAGE_BYTES
            || (request.page_size > 0 && response.rows.len() >= request.page_size as usize);
        if index >= request.offset && !is_full {
            bytes += row.encoded_len() + 4;
            response.rows.push(row);
        }
        index += 1;
    });
    response.problem = read.err().unwrap_or_default();
    Ok(response)
}

/// The titles of the topics that a column can be read as, by name.
pub(super) fn importable_topics(api: &ApiContext, space: &str) -> BTreeMap<String, String> {
    let policy = api.actions.contact_policy(space).unwrap_or_default();
    policy.topics().iter().map(|topic| (topic.topic.clone(), topic.title(""))).collect()
}

/// An import is often a workspace's first data, so the names that it links count even if no signal
/// has used them.
pub(super) async fn import_hints(api: &ApiContext, space: &str) -> ColumnHints {
    sync::pull_if_stale(&api.membership).await;
    let mut hints =
        column_hints(api.shards.signal_types.types(space), None, RecipientListSignal::Entry);
    if let Some(settings) = api.catalog.newest_view().identity(space) {
        hints.keys.splice(..0, settings.names.iter().cloned());
        hints.identifiers.extend(settings.names.iter().cloned());
    }
    hints
}

fn column_hints(
    mut seen: v1::ListSignalTypesResponse,
    journey: Option<&CompiledJourney>,
    signal: RecipientListSignal<'_>,
) -> ColumnHints {
    let is_entry =
        |kind: &String| journey.is_some_and(|j| j.entry.iter().any(|r| r.on.contains(kind)));
    seen.types.retain(|seen| !is_built_in(&seen.r#type) || seen.r#type == IMPORTED);
    seen.types.sort_by_key(|seen| {
        std::cmp::Reverse((is_entry(&seen.r#type), seen.r#type != IMPORTED, seen.last_seen))
    });

    let mut hints = ColumnHints {
        keys: seen.types.iter().map(|t| t.customer_key.clone()).collect(),
        identifiers: top_level_fields(&seen.identifiers).into_keys().collect(),
        attributes: top_level_fields(&seen.attributes),
        data: BTreeMap::new(),
    };

    let Some(journey) = journey else { return hints };

    let sent_types = seen.types.iter().filter(|seen| match signal {
        RecipientListSignal::ToEnrolled(kind) => seen.r#type == kind,
        RecipientListSignal::Entry | RecipientListSignal::AudienceEntry(_) => {
            is_entry(&seen.r#type)
        }
    });
    let kinds = top_level_fields(sent_types.flat_map(|seen| &seen.data));
    for name in signal.fields(journey) {
        let kind = kinds.get(&name).cloned().unwrap_or_default();
        hints.data.insert(name, kind);
    }

    for path in signal.expressions(journey).into_iter().flat_map(Expression::builtins) {
        if let [root, name, ..] = path.0.as_slice()
            && root == "customer"
            && name != "id"
        {
            hints.attributes.entry(name.clone()).or_default();
        }
    }
    hints
}

/// The names and kinds of the fields that are not nested in others.
fn top_level_fields<'a>(
    fields: impl IntoIterator<Item = &'a v1::SignalField>,
) -> BTreeMap<String, String> {
    let fields = fields.into_iter().filter_map(|field| {
        let path: FactPath = field.path.parse().ok()?;
        let [name] = <[String; 1]>::try_from(path.0).ok()?;
        Some((name, field.kind.clone()))
    });
    fields.collect()
}

pub(super) fn body_expressions(mut bodies: Vec<&Body>) -> Vec<&Expression> {
    let mut all = Vec::new();
    while let Some(body) = bodies.pop() {
        match body {
            Body::Text(text) | Body::Html(text) => all.extend(text.expressions()),
            Body::List(items) => bodies.extend(items),
            Body::Map(entries) => bodies.extend(entries.values()),
            _ => {}
        }
    }
    all
}
