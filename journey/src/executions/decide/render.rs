//! Renders actions when they are decided, so that every attempt sends the same bytes and needs no
//! definition.

use super::DecisionBuilder;
use super::incident::ACTION_NOT_CREATED_PREFIX;
use crate::customers::contact::message::is_staff_email;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::data::value::{MAX_JSON_DEPTH, Value};
use crate::executions::event::{self, EventKind};
use crate::executions::execution::ROUND_VARIABLE;
use crate::executions::notes;
use crate::executions::unaddressed::AddressKind;
use crate::language::action_kind::{ActionKind, Destination};
use crate::language::compiled::{Action, Body, FactPath};
use crate::language::email_extras;
use crate::language::expr::{EvalFailure, EvalSettings, Scope};
use crate::language::outline::MOVE_KEY;
use crate::language::recipient_group::{GROUP_KEY, RecipientGroup};
use crate::language::template::{Budget, Template, TextWithValueMarkers};
use crate::language::wait;
use crate::limits;
use std::borrow::Cow;

/// The path of the fact that holds how an awaited action ended: `action.<name>.status`.
pub(crate) fn status_path(name: &str) -> String {
    FactPath(vec!["action".to_owned(), name.to_owned(), "status".to_owned()]).to_string()
}

/// The path of the fact that holds an awaited action's result: `action.<name>.result`.
pub(crate) fn result_path(name: &str) -> String {
    format!("action.{name}.result")
}

/// The path of the fact that holds the notes on a completed task: `action.<name>.notes`.
pub(crate) fn notes_path(name: &str) -> String {
    format!("action.{name}.notes")
}

/// A hash of an action's place, target and causing signal, for its idempotency key. Resending the
/// signal after a restore gives the same hash even if the body contains the current time. Without a
/// signal, the body is hashed instead.
///
/// Receivers compare idempotency keys across releases, so this calculation must never change.
fn action_fingerprint(action: &Action, to: &str, body: &[u8], signal: Option<&Signal>) -> u64 {
    let cause = match signal {
        Some(signal) => [signal.source.as_bytes(), signal.id.as_bytes()],
        None => [&[][..], body],
    };
    [action.place.as_str(), action.kind.word(), to]
        .map(str::as_bytes)
        .into_iter()
        .chain(cause)
        .fold(0, |hash, part| xxhash_rust::xxh3::xxh3_64_with_seed(part, hash))
}

/// Why an action was not created.
enum ActionCreationError {
    Unrendered(EvalFailure),
    NoAddress(AddressKind),
    /// The execution has too many pending actions.
    Full(String),
}

impl DecisionBuilder<'_> {
    /// Creates each action in a list, or records why it could not be created. The events must be
    /// consecutive, because that is how [`crate::executions::owed::ready_actions`] recognises a
    /// list.
    pub(super) fn create_actions(&mut self, actions: &[Action], signal: Option<&Signal>) {
        let mut after = Vec::with_capacity(actions.len());
        for action in self.choose_email_versions(actions, signal) {
            let number = self.state.next;
            let rendered = match self.missing_address(action, signal) {
                Some(kind) => Err(ActionCreationError::NoAddress(kind)),
                None => self.render_action(action, signal).map_err(ActionCreationError::Unrendered),
            };
            let owed = rendered.and_then(|owed| match self.pending_limit_error(owed.body.len()) {
                Some(full) if self.replay.is_none() => Err(ActionCreationError::Full(full)),
                _ => {
                    self.emit(EventKind::Action(owed));
                    Ok(number)
                }
            });
            after.push((action, owed));
        }

        for (action, owed) in after {
            let next = self.state.next;
            match &owed {
                Ok(number) => {
                    self.assign_to_owner(action, *number);
                    self.note_round_for_members(action, *number);
                }
                Err(ActionCreationError::Unrendered(miss)) => {
                    self.record_render_failure(action, signal, miss)
                }
                Err(ActionCreationError::NoAddress(kind)) => {
                    self.skip_unaddressed(action, signal, *kind)
                }
                Err(ActionCreationError::Full(why)) => self
                    .raise_incident(&action.place, format!("{ACTION_NOT_CREATED_PREFIX}: {why}")),
            }
            self.note_new_email(action, *owed.as_ref().unwrap_or(&next));
            match owed {
                Ok(number) => self.await_result(action, number, "pending"),
                Err(_) => self.await_result(action, next, "failed"),
            }
        }
    }

    /// If the action has an `await` name, resets the `action.<name>` facts and ties them to action
    /// `number`.
    pub(super) fn await_result(&mut self, action: &Action, number: u64, status: &str) {
        let Some(name) = &action.awaited else { return };
        self.emit(notes::newest_action_event(name, number, self.result_origin));
        // Clear the result left by an earlier run of the same action.
        if self.state.facts.contains_key(&result_path(name)) {
            self.set_fact(result_path(name), Value::Null);
        }
        // A task's notes are optional. Default them to empty, so that templates which use them
        // still render.
        let has_notes =
            self.compiled.uses.task_options || self.state.facts.contains_key(&notes_path(name));
        if action.kind.has_destination(Destination::Person) && has_notes {
            self.set_fact(notes_path(name), Value::String(String::new()));
        }
        self.set_fact(status_path(name), Value::String(status.to_owned()));
    }

    /// Renders an action's recipient and body.
    pub(super) fn render_action(
        &self,
        action: &Action,
        signal: Option<&Signal>,
    ) -> Result<event::Action, EvalFailure> {
        let base = &self.compiled.base;
        let scope = self.scope(signal);
        let group = action.group.as_ref();
        let (to, body) = if self.replay.is_some() {
            // Actions are skipped during a history import, so no body is needed and a missing value
            // is not an incident.
            let to = action.to.as_ref().and_then(|to| to.render(base, &scope).ok());
            (to.unwrap_or_default(), b"{}".to_vec())
        } else if let Some(group) = group {
            (group.to_string(), self.render_for_group(action, group, signal)?)
        } else {
            let round = self.state.facts.get(ROUND_VARIABLE).map(|fact| &fact.value);
            render(action, round, base, &scope)?
        };

        if self.replay.is_none() && to.trim().is_empty() && self.compiled.is_for_owner(action) {
            return Err(EvalFailure::Unknown(vec!["the owner".to_owned()]));
        }

        let fingerprint = action_fingerprint(action, &to, &body, signal);
        let trace = signal.and_then(|signal| signal.trace).or(self.trace);

        Ok(event::Action {
            place: action.place.clone(),
            kind: if group.is_some() { ActionKind::Signal } else { action.kind },
            to,
            body,
            awaited: action.awaited.clone(),
            fingerprint: Some(fingerprint),
            trace: trace.map(Box::new),
        })
    }

    /// Renders the signal that each member or account gets.
    fn render_for_group(
        &self,
        action: &Action,
        group: &RecipientGroup,
        signal: Option<&Signal>,
    ) -> Result<Vec<u8>, EvalFailure> {
        let mut body = if action.is_email_to_members() {
            self.render_email_to_members(action, group, signal)?
        } else {
            let base = self.compiled.base.clone().for_staff();
            render_body(&action.body, &base, &self.scope(signal), &Budget::default())?
        };
        if let Value::Map(fields) = &mut body {
            fields.insert(GROUP_KEY.to_owned(), group.to_value());
        }
        encode_body(&body)
    }

    pub(super) fn pending_limit_error(&self, more: usize) -> Option<String> {
        let count = self.state.owed.len();
        let bytes = self.state.owed.iter().map(|o| o.action.body.len()).sum::<usize>() + more;
        (count >= limits::MAX_PENDING_ACTIONS || bytes > limits::MAX_PENDING_ACTION_BYTES).then(
            || {
                format!(
                    "{count} are owed already, at most {} or {} bytes may be",
                    limits::MAX_PENDING_ACTIONS,
                    limits::MAX_PENDING_ACTION_BYTES
                )
            },
        )
    }
}

/// Renders an action that is not due yet with today's values, to find out whom it would reach. The
/// body stays empty if it cannot be rendered yet, and for an email, whose recipient is in `to`.
///
/// # Errors
/// The action's `to` has no value.
pub fn preview_future_action(
    action: &Action,
    base: &EvalSettings,
    scope: &Scope<'_>,
) -> Result<event::Action, EvalFailure> {
    let to = action.to.as_ref().map_or(Ok(String::new()), |to| to.render(base, scope))?;
    let body = if action.kind.has_destination(Destination::Relay) {
        Vec::new()
    } else {
        render(action, None, base, scope).map(|(_, body)| body).unwrap_or_default()
    };

    Ok(event::Action {
        place: action.place.clone(),
        kind: action.kind,
        to,
        body,
        awaited: None,
        fingerprint: None,
        trace: None,
    })
}

fn render(
    action: &Action,
    round: Option<&Value>,
    base: &EvalSettings,
    scope: &Scope<'_>,
) -> Result<(String, Vec<u8>), EvalFailure> {
    let to = action.to.as_ref().map_or(Ok(String::new()), |to| to.render(base, scope))?;
    let base = &*format_settings_for(action, base, scope);
    let budget = &Budget::default();
    let mut body = render_body(&action.body, base, scope, budget)?;
    if action.kind.has_destination(Destination::Person) {
        add_task_times(&mut body, base, scope.now);
    }

    if action.kind.has_destination(Destination::Relay)
        && let Body::Map(written) = &action.body
        && let Value::Map(body) = &mut body
        && let Some(Body::Text(text)) = written.get("text")
    {
        // Mail clients turn URLs in plain text into links, so render the text again, URL-encoding
        // any values inserted into them. Use a fresh rendering budget, because this text has
        // already been counted once.
        let text = render_marked(text, base, scope, &Budget::default())?.plain_text()?;
        body.insert("text".to_owned(), Value::String(text));
    }

    // A stored template is rendered only at send time, so save the current round and move in the
    // action for it to read.
    if action.kind.has_destination(Destination::Relay)
        && let Value::Map(body) = &mut body
        && body.contains_key("template")
    {
        body.extend(round.map(|round| (ROUND_VARIABLE.to_owned(), round.clone())));
        if action.runs_on_every_move()
            && let Some(journey) = &base.journey
            && let Some(execution) = scope.execution
        {
            body.insert(MOVE_KEY.to_owned(), journey.latest_move(execution));
        }
    }

    if action.options.has_extras
        && let Value::Map(fields) = &mut body
    {
        email_extras::finish_rendering(action, fields, base).map_err(EvalFailure::Error)?;
    }

    Ok((to, encode_body(&body)?))
}

fn encode_body(body: &Value) -> Result<Vec<u8>, EvalFailure> {
    if body.depth() > MAX_JSON_DEPTH {
        let text = format!("its body nests more than {MAX_JSON_DEPTH} levels");
        return Err(EvalFailure::Error(text));
    }

    let body = body.to_json().into_bytes();
    if body.len() > limits::MAX_ACTION_BYTES {
        let text = format!(
            "its body has {} bytes: expected at most {}",
            body.len(),
            limits::MAX_ACTION_BYTES
        );
        return Err(EvalFailure::Error(text));
    }
    Ok(body)
}

/// The formatting settings for an action. The customer's time zone and language apply only if it
/// may be a message to them.
fn format_settings_for<'b>(
    action: &Action,
    base: &'b EvalSettings,
    scope: &Scope<'_>,
) -> Cow<'b, EvalSettings> {
    if action.kind.can_be_message() && !is_staff_email(action, scope.customer) {
        Cow::Borrowed(base)
    } else {
        Cow::Owned(base.clone().for_staff())
    }
}

/// Adds a task's opening and due times. A relative time such as `due: 2d` counts from now.
fn add_task_times(body: &mut Value, base: &EvalSettings, now: Time) {
    let Value::Map(body) = body else { return };
    if let Some(due) = body.get_mut("due") {
        let text = due.to_text();
        let after = wait::parse_cel_duration(&text).ok().map(|span| now.plus(span));
        if let Some(time) = after.or_else(|| base.newest_rules().parse_time(due, &base.zone).ok()) {
            *due = Value::Timestamp(time);
        }
    }
    body.insert("opened".to_owned(), Value::Timestamp(now));
}

fn render_marked(
    template: &Template,
    base: &EvalSettings,
    scope: &Scope<'_>,
    budget: &Budget,
) -> Result<TextWithValueMarkers, EvalFailure> {
    let marked =
        template.render_marked_with(base, scope, &[], budget).map_err(EvalFailure::Error)?;
    if marked.missing.is_empty() { Ok(marked) } else { Err(EvalFailure::Unknown(marked.missing)) }
}

pub(super) fn render_body(
    body: &Body,
    base: &EvalSettings,
    scope: &Scope<'_>,
    budget: &Budget,
) -> Result<Value, EvalFailure> {
    Ok(match body {
        Body::Plain(value) => value.clone(),
        Body::Text(template) => template.value_with_budget(base, scope, budget)?,
        Body::Html(template) => {
            let marked = render_marked(template, base, scope, budget)?;
            Value::String(marked.fill_html(&marked.text)?.html)
        }
        Body::List(items) => Value::List(
            items.iter().map(|i| render_body(i, base, scope, budget)).collect::<Result<_, _>>()?,
        ),
        Body::Map(map) => {
            let pairs = map
                .iter()
                .map(|(name, part)| Ok((name.clone(), render_body(part, base, scope, budget)?)));
            Value::Map(pairs.collect::<Result<_, EvalFailure>>()?)
        }
    })
}
