//! Decides what a response means for the action.

use super::{Call, ResponseRules};
use crate::data::value::Value;
use crate::language::expr::{EvalFailure, EvalSettings, Expression};
use crate::problem::shorten;
use std::time::Duration;

/// The names under which rules read a response.
pub(super) const RESPONSE_NAMES: [&str; 3] = ["status", "headers", "body"];

/// An HTTP response.
#[derive(Clone, Debug)]
pub struct Response {
    pub status: u16,
    /// A map of the headers, with lowercase names.
    pub headers: Value,
    /// The parsed body if it is JSON, otherwise its text; null if it is empty.
    pub body: Value,
}

/// The meaning of a response.
#[derive(Clone, Debug, PartialEq)]
pub enum ResponseVerdict {
    /// The call succeeded. Holds the action's result, or the reason why the `result` rule failed.
    Done(Result<Value, String>),
    /// The call failed and may succeed later. The text explains the failure.
    Retry(String),
    /// The call failed and would fail again. The text explains the failure.
    Failed(String),
}

impl Call<'_> {
    fn rule(&self, pick: impl Fn(&ResponseRules) -> &Option<Expression>) -> Option<&Expression> {
        self.operation
            .and_then(|op| pick(&op.rules).as_ref())
            .or(pick(&self.definition.rules).as_ref())
    }

    /// Whether a rule decides success, rather than the status alone.
    pub fn has_success_rule(&self) -> bool {
        self.rule(|rules| &rules.done).is_some()
    }

    fn eval(&self, rule: &Expression, response: &Response) -> Result<Value, EvalFailure> {
        let status = Value::Int(response.status.into());
        let mut bindings = self.bindings();
        let values = [&status, &response.headers, &response.body];
        bindings.extend(RESPONSE_NAMES.into_iter().zip(values));
        rule.eval_with(&EvalSettings::default(), &bindings)
    }

    /// The recipient, if the response says that they have opted out.
    pub fn opted_out_recipient(&self, response: &Response) -> Option<String> {
        let rule = self.rule(|rules| &rules.unsubscribed)?;
        let holds = self.eval(rule, response) == Ok(Value::Bool(true));
        self.recipient().filter(|_| holds)
    }

    /// Whether the rule `busy` says that the endpoint takes no requests for now, as a 429 does.
    pub fn is_busy(&self, response: &Response) -> bool {
        let rule = self.rule(|rules| &rules.busy);
        rule.is_some_and(|rule| self.eval(rule, response) == Ok(Value::Bool(true)))
    }

    /// How long the rule `retry_after` says to wait; zero unless it gives a positive number of
    /// seconds.
    pub fn retry_after(&self, response: &Response) -> Duration {
        let rule = self.rule(|rules| &rules.retry_after);
        let value = rule.and_then(|rule| self.eval(rule, response).ok());
        let seconds = value
            .and_then(|value| value.to_text().trim().parse::<f64>().ok())
            .filter(|seconds| *seconds > 0.0)
            .unwrap_or_default();
        Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX)
    }

    /// Applies the rules to a response.
    pub fn classify_response(&self, response: &Response) -> ResponseVerdict {
        let eval = |rule: &Expression| self.eval(rule, response);
        let is_success = (200..300).contains(&response.status);

        // A rule can accept a 4xx response, such as "already exists", but only if it looks at the
        // status.
        let done = self
            .rule(|rules| &rules.done)
            .filter(|rule| is_success || rule.roots().contains("status"));
        if done.map_or(is_success, |rule| eval(rule) == Ok(Value::Bool(true))) {
            return ResponseVerdict::Done(match self.rule(|rules| &rules.result) {
                None => Ok(response.body.clone()),
                Some(rule) => eval(rule).map_err(|miss| rule_error(rule, miss)),
            });
        }
        let explained = self
            .rule(|rules| &rules.error)
            .and_then(|rule| eval(rule).ok())
            .filter(|value| *value != Value::Null);
        let mut why = explained.as_ref().unwrap_or(&response.body).to_text();
        if let Some(rule) = done
            && is_success
            && explained.is_none()
        {
            why = format!("`{}` is not true for the response {why}", shorten(&rule.source));
        }
        let retry = self.rule(|rules| &rules.retry).map(eval);
        match (response.status, retry) {
            _ if self.is_busy(response) => ResponseVerdict::Retry(why),
            // A 401 or 429 means that the request was not processed, so it is retried even if the
            // `retry` rule is false.
            (401 | 429, _) | (_, Some(Ok(Value::Bool(true)))) => ResponseVerdict::Retry(why),
            (_, Some(Ok(Value::Bool(false)))) => ResponseVerdict::Failed(why),
            (408 | 500.., _) => ResponseVerdict::Retry(why),
            _ => ResponseVerdict::Failed(why),
        }
    }
}

fn rule_error(rule: &Expression, miss: EvalFailure) -> String {
    match miss {
        EvalFailure::Unknown(paths) => format!("the response has no {}", paths.join(", ")),
        EvalFailure::Error(error) => {
            format!("`{}` cannot be evaluated: {error}", shorten(&rule.source))
        }
    }
}
