//! `Templates.Preview` and `SendTest`: a template as one customer would get it. A real customer's
//! preview is rendered where that customer is, so it sees the same state as a send.

use super::examples::{JourneyChoice, Sender, example_values};
use super::saved::not_found;
use crate::limits;
use sojourn_email::template::{
    Library, Recipient, Source, blank_execution, brand, parse_language_tag, split_name,
};
use sojourn_engine::access::Permission;
use sojourn_engine::actions::email::preview;
use sojourn_engine::catalog::workspaces::with_defaults;
use sojourn_engine::clock;
use sojourn_engine::owner::Shard;
use sojourn_journey::customers::contact::class::MessageClass;
use sojourn_journey::customers::contact::consent;
use sojourn_journey::customers::customer::{Attribute, Customer};
use sojourn_journey::customers::member_email::add_preview_account;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::feature::Feature;
use sojourn_journey::language::expr::EvalSettings;
use sojourn_node_journeys::executions::{
    LookupTarget, find, find_customer, parse_target, run_blocking_read,
};
use sojourn_node_journeys::journeys::known_names;
use sojourn_node_journeys::journeys::trial::acquire_trial_permit;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::{parse_identifier, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::ReadFreshness;
use sojourn_node_runtime::router::follow;
use sojourn_node_runtime::signal_types;
use sojourn_proto::v1::preview_template_response::ExampleGap;
use sojourn_proto::{rpc, v1};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tonic::{Code, Status};

const MAX_UNSAVED_COMPANY_BYTES: usize = 8_192;

/// A validated request.
struct Preview {
    api: Arc<ApiContext>,
    workspace: String,
    templates: Library,
    name: String,
    /// A text that need not be saved.
    text: Option<String>,
    attributes: BTreeMap<String, Value>,
    vars: BTreeMap<String, Value>,
    journey: JourneyChoice,
    options: preview::Options,
}

/// Renders the preview that a request asks for.
///
/// # Errors
/// The request is not valid, or its template, customer or execution does not exist. A template that
/// cannot be rendered is not an error of the call: the response says why.
pub(super) async fn render(
    api: &Arc<ApiContext>,
    call: &CallContext,
    request: &v1::PreviewTemplateRequest,
) -> Result<v1::PreviewTemplateResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let names_customer = request.customer.is_some() || !request.execution.is_empty();
    if names_customer && !call.forwarded {
        let access = api.catalog.access();
        call.caller.require(&access, Permission::ExecutionsRead, space)?;
    }

    let templates = template_library_for_request(api, space, request)?;
    let text = unsaved_text(&templates, request)?;
    let mut attributes = parse_json_object("attributes", &request.attributes)?;
    let mut name = match text {
        Some(_) => split_name(&request.name).0.to_owned(),
        None => request.name.clone(),
    };
    if !request.language.is_empty() {
        let tag = parse_language_tag(&request.language)
            .map_err(|why| errors::invalid_field("language", why))?;
        if text.is_some() {
            name = format!("{name}.{tag}");
        }
        attributes.insert("language".to_owned(), Value::String(tag));
    }

    signal_types::sync::pull_if_stale(&api.membership).await;
    let preview = Arc::new(Preview {
        api: api.clone(),
        workspace: space.to_owned(),
        templates,
        name,
        text,
        attributes,
        vars: parse_json_object("vars", &request.vars)?,
        journey: JourneyChoice::from_request(request),
        options: preview::Options { web_version_link: request.web_version_link },
    });

    let Some(target) = parse_recipient(space, request)? else {
        let _room = acquire_trial_permit(api, call).await?;
        let sample =
            Customer::new(Identifier { name: "id".to_owned(), value: "sample".to_owned() });
        if !request.use_examples {
            return run_blocking_read(move || Ok(preview.render(sample, None))).await;
        }
        let permissions = call.caller.permissions(&api.catalog.access(), space);
        let may_read = permissions.contains(Permission::SignalsRead);
        return run_blocking_read(move || Ok(preview.render_with_examples(sample, may_read))).await;
    };

    let target = &target;
    let preview = &preview;
    let attempt = |call: CallContext, hash| async move {
        let here = |shard, seen: ReadFreshness| {
            let preview = Arc::clone(preview);
            let target = target.with_redirect_applied(&call);
            async move {
                let _room = acquire_trial_permit(api, &call).await?;
                run_blocking_read(move || preview.render_stored(shard, &seen, &target)).await
            }
        };
        let shard = api.shards.shard_of(hash);
        let method = rpc::templates::Preview;
        api.owners.read(&call, shard, request, None, here, method).await
    };
    follow(call, target.hash, attempt).await
}

/// Sends a preview to one address, through this node's relay.
///
/// # Errors
/// As [`render`]; or there is no relay, the template cannot be rendered, sending is paused, or the
/// relay did not accept the message.
pub(super) async fn send_test(
    api: &Arc<ApiContext>,
    call: &CallContext,
    request: &v1::SendTestEmailRequest,
) -> Result<v1::SendTestEmailResponse, Status> {
    let not_sent = |reason: &str, why: &str| {
        let text = format!("the test email was not sent: {why}");
        with_reason(Code::FailedPrecondition, reason, text)
    };

    let to = preview::parse_test_recipient(&request.to)
        .map_err(|why| errors::invalid_field("to", why))?;
    let Some(wanted) = &request.preview else {
        return Err(errors::invalid_field("preview", "name a template to send"));
    };
    let space = validate_workspace(&wanted.workspace)?;
    let class = match request.class.as_str() {
        "" => MessageClass::Journey,
        word => MessageClass::parse(word).map_err(|why| errors::invalid_field("class", why))?,
    };
    let Some(relay) = api.actions.relay_for_class(space, class) else {
        return Err(not_sent(
            "no_relay",
            "the server has no relay; set up sending in the console, or set `email.relay`",
        ));
    };
    let allowed = api.catalog.state().check_staff_recipient(space, &to);
    allowed.map_err(|why| not_sent("refused", &why))?;

    let rendered = render(api, call, wanted).await?;
    let Some(email) = rendered.email.filter(|_| rendered.error.is_empty()) else {
        return Err(not_sent("not_rendered", &rendered.error));
    };
    api.actions.senders(space).check(&email.from).map_err(|why| not_sent("refused", &why))?;
    api.require_sending(space, "the test email")?;

    let email = v1::Email { to, ..email };
    let sending = preview::send_test(&relay, space, email);
    match tokio::time::timeout_at(call.until, Box::pin(sending)).await {
        Ok(Ok(sent)) => Ok(v1::SendTestEmailResponse {
            warnings: rendered.warnings,
            content_warnings: rendered.content_warnings,
            ..sent
        }),
        Ok(Err(error)) => Err(not_sent("relay_failed", &error)),
        Err(_) => Err(errors::unknown_outcome("the relay did not answer in time")),
    }
}

impl Preview {
    fn render_stored(
        &self,
        shard: Arc<Shard>,
        seen: &ReadFreshness,
        target: &LookupTarget,
    ) -> Result<v1::PreviewTemplateResponse, Status> {
        let any_execution = target.id.is_none() && target.journey.is_empty();
        match find(shard.clone(), seen, target) {
            Ok(found) => {
                let customer = Customer::clone(&found.customer.customer);
                Ok(self.render(customer, Some(&found.execution)))
            }
            Err(status) if any_execution && status.code() == Code::NotFound => {
                let known = find_customer(shard, seen, target)?;
                Ok(self.render(Customer::clone(&known.customer.customer), None))
            }
            Err(status) => Err(status),
        }
    }

    fn senders(&self) -> Result<Vec<Sender>, ExampleGap> {
        self.journey.senders(&self.api, &self.workspace, (&self.templates, &self.name))
    }

    /// Renders with the values that the signal catalogue's examples would give, as far as the
    /// caller may read them.
    fn render_with_examples(
        &self,
        sample: Customer,
        may_read: bool,
    ) -> v1::PreviewTemplateResponse {
        let found = self.senders();
        let senders = found.as_deref().unwrap_or_default();
        let catalogue = may_read.then(|| self.api.shards.signal_types.types(&self.workspace));
        let types = catalogue.unwrap_or_default().types;

        let Some(values) = example_values(senders, &types, &sample, clock::wall()) else {
            let gap = found.as_ref().err().copied().unwrap_or(ExampleGap::NoJourney);
            let rendered = self.render_for(sample, None, &self.base_settings(None), senders);
            return v1::PreviewTemplateResponse { example_gap: gap.into(), ..rendered };
        };

        let execution = &values.run.execution;
        let mut rendered = self.render_for(sample, Some(execution), &values.journey.base, senders);
        rendered.warnings.extend(values.run.warnings);
        rendered.set_example_gap(match values.examples[..] {
            [] if may_read => ExampleGap::NotReceived,
            [] => ExampleGap::NotPermitted,
            _ => ExampleGap::Unspecified,
        });
        v1::PreviewTemplateResponse {
            examples: values.examples,
            provided_vars: execution.vars.keys().cloned().collect(),
            ..rendered
        }
    }

    fn render(
        &self,
        customer: Customer,
        execution: Option<&Execution>,
    ) -> v1::PreviewTemplateResponse {
        let id = execution.map(|e| e.id(&self.workspace).to_string());
        let senders = self.senders().unwrap_or_default();
        let rendered =
            self.render_for(customer, execution, &self.base_settings(execution), &senders);
        v1::PreviewTemplateResponse { execution: id.unwrap_or_default(), ..rendered }
    }

    fn render_for(
        &self,
        mut customer: Customer,
        execution: Option<&Execution>,
        base: &EvalSettings,
        senders: &[Sender],
    ) -> v1::PreviewTemplateResponse {
        let now = clock::wall();
        let stored = self.api.catalog.state().describe_consent(&self.workspace, &customer);
        let is_stopped = stored.unsubscribed_at.is_some() && !stored.phone_only;

        for (name, value) in &self.attributes {
            let attribute = Attribute { value: value.clone(), occurred: now };
            customer.attributes.insert(name.clone(), attribute);
        }
        let blank = blank_execution(&customer, now);
        let is_required = !senders.is_empty() && senders.iter().all(Sender::is_required);
        let mut to = Recipient::new(&customer, execution.unwrap_or(&blank), base, now)
            .with_required_email(is_required);
        if senders.iter().any(Sender::is_for_members) {
            add_preview_account(&mut to.execution, &customer, now);
        }

        let relay = self.api.actions.relay_for(&self.workspace);
        let text = self.text.as_deref();
        let vars = self.vars.clone();
        let mut templates = self.templates.clone();
        if let Some(execution) = execution {
            templates = templates.for_version(&execution.journey, execution.version);
        }
        let mut rendered = preview::render_with_options(
            relay.as_deref(),
            &templates,
            &self.name,
            text,
            to,
            vars,
            self.options,
        );

        rendered.warnings.extend(self.unseen_name_warnings(&rendered.template, senders));
        // Sample attributes must not let someone who cannot view customers look up an address in
        // the list.
        let is_unsubscribed = is_stopped || consent::unsubscribed_at(&customer).is_some();
        if is_unsubscribed && rendered.email.is_some() {
            rendered.warnings.push(preview::UNSUBSCRIBED_WARNING.to_owned());
        }
        if let Some(email) = rendered.email.as_ref().filter(|e| e.from.contains('@')) {
            let senders = self.api.actions.senders(&self.workspace);
            rendered.warnings.extend(senders.check(&email.from).err());
        }
        rendered
    }

    /// Warnings about attributes and fields that have never arrived, in the unsaved text or else in
    /// this saved variant.
    fn unseen_name_warnings(&self, variant: &str, senders: &[Sender]) -> Vec<String> {
        let templates = &self.templates;
        let source = match &self.text {
            Some(text) => Source::read(text, templates.dialect_for(&self.name, text)).ok(),
            None => templates.get(variant).and_then(|saved| templates.parsed_source(saved).ok()),
        };
        let Some(source) = source else { return Vec::new() };

        let mut seen = self.api.shards.signal_types.seen_names(&self.workspace);
        known_names::add_attributes(&mut seen, &self.api, &self.workspace);
        let fields = senders.iter().flat_map(|sender| sender.field_warnings(&source, &seen));
        let mut warnings = source.unset_attribute_warnings(&seen);
        warnings.extend(BTreeSet::from_iter(fields));
        warnings
    }

    /// The settings of the execution's journey, or else of the workspace.
    fn base_settings(&self, execution: Option<&Execution>) -> EvalSettings {
        let view = self.api.catalog.newest_view();
        let journey = execution.and_then(|e| {
            Catalog::version(view.workspace(&self.workspace)?, &e.journey, e.version)
        });
        if let Some(journey) = journey {
            return journey.base.clone();
        }
        let stored = self.api.catalog.state().workspaces.get(&self.workspace).cloned();
        let settings = stored.unwrap_or_else(|| with_defaults(&self.workspace));
        let base = EvalSettings::default().in_workspace(&settings.time_zone, &settings.locale);
        let has_ledger = self.api.catalog.level().has(Feature::PurchaseLedger);
        if has_ledger { base } else { base.without_purchases() }
    }
}

/// The workspace's templates, in the request's brand if it has one.
fn template_library_for_request(
    api: &ApiContext,
    space: &str,
    request: &v1::PreviewTemplateRequest,
) -> Result<Library, Status> {
    let unsaved = request.brand.as_ref().map(brand::validate).transpose();
    let unsaved = unsaved.map_err(|invalid| {
        errors::invalid_field(&format!("brand.{}", invalid.field), invalid.why)
    })?;

    if let Some(v1::Company { name, address, website, .. }) = &request.company
        && name.len() + address.len() + website.len() > MAX_UNSAVED_COMPANY_BYTES
    {
        return Err(errors::invalid_field(
            "company",
            format!("expected at most {MAX_UNSAVED_COMPANY_BYTES} bytes"),
        ));
    }
    Ok(api.actions.templates(space).with_unsaved_brand(request.company.clone(), unsaved))
}

/// The request's text, or `None` if it names a saved template.
fn unsaved_text(
    templates: &Library,
    request: &v1::PreviewTemplateRequest,
) -> Result<Option<String>, Status> {
    if request.text.len() > limits::MAX_DRAFT_BYTES {
        let found = request.text.len();
        let limit = limits::MAX_DRAFT_BYTES;
        let why = format!("the template has {found} bytes; the limit is {limit}");
        return Err(errors::invalid_field("text", why));
    }
    if !request.text.is_empty() {
        return Ok(Some(request.text.clone()));
    }
    if request.name.is_empty() {
        let why = "give the name of a saved template, or its text";
        return Err(errors::invalid_field("name", why));
    }
    let saved = templates.get(&request.name);
    saved.map(|_| None).ok_or_else(|| not_found(&request.name))
}

/// The customer or execution that a request names; `None` for a sample customer.
fn parse_recipient(
    space: &str,
    request: &v1::PreviewTemplateRequest,
) -> Result<Option<LookupTarget>, Status> {
    if !request.execution.is_empty() {
        return parse_target(Some(v1::ExecutionRef {
            workspace: space.to_owned(),
            id: request.execution.clone(),
            ..Default::default()
        }))
        .map(Some);
    }
    let needs_customer = !request.journey.is_empty() && !request.use_examples;
    if request.customer.is_none() && !needs_customer && request.instance.is_none() {
        return Ok(None);
    }
    Ok(Some(LookupTarget {
        journey: request.journey.clone(),
        instance: request.instance.clone(),
        ..LookupTarget::for_customer(space, parse_identifier("customer", request.customer.clone())?)
    }))
}

fn parse_json_object(field: &'static str, json: &str) -> Result<BTreeMap<String, Value>, Status> {
    if json.trim().is_empty() {
        return Ok(BTreeMap::new());
    }
    let why = match Value::from_json(json.as_bytes()) {
        Ok(Value::Map(map)) => return Ok(map),
        Ok(other) => format!("expected a JSON object, found {}", other.kind()),
        Err(error) => format!("expected a JSON object: {error}"),
    };
    Err(errors::invalid_field(field, why))
}
