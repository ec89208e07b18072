//! Turns a submission into a signal, unless the form's trap or limits stop it.

use super::allowance::{LimitKind, SubmissionLimit};
use crate::hooks::deliver::{HookIntake, Refusal};
use crate::hooks::deliveries::DeliveryOutcome;
use crate::hooks::receive::sender_headers;
use axum::body::Bytes;
use axum::extract::rejection::BytesRejection;
use axum::http::{HeaderMap, StatusCode};
use sojourn_engine::convert::consent;
use sojourn_formats::hook::{Items, Request, public_form};
use sojourn_node_runtime::form_problems::FormProblem;
use sojourn_node_runtime::listeners::is_from_untrusted_proxy;
use sojourn_proto::v1::{PublicForm, consent_statement};
use std::net::IpAddr;
use xxhash_rust::xxh3::xxh3_128;

/// Identical submissions within one period of this many microseconds count once.
const DEDUP_PERIOD_MICROS: i64 = 600_000_000;

/// One request to a form.
pub(super) struct Submission<'a> {
    pub intake: &'a HookIntake,
    pub form: &'a PublicForm,
    pub source: Option<IpAddr>,
    pub headers: &'a HeaderMap,
}

impl Submission<'_> {
    /// Sends the submission's signal, and records the result. The visitor learns nothing about the
    /// customer, the trap or which limit was reached.
    pub async fn process(&self, body: Result<Bytes, BytesRejection>) -> Result<(), Refusal> {
        let flood = SubmissionLimit::flood_threshold(&self.intake.hook, self.form);
        if self.intake.api.allowances.take(&[flood]).is_err() {
            self.report_problem(FormProblem::Flood);
        }

        let Err(refusal) = self.validate_and_deliver(body).await else { return Ok(()) };
        let refusal = self.intake.record_refusal(refusal);
        if refusal.status != StatusCode::TOO_MANY_REQUESTS {
            return Err(refusal);
        }
        let mut vague = rate_limit_refusal("there have been too many submissions; try again later");
        vague.retry_after = refusal.retry_after;
        Err(vague)
    }

    async fn validate_and_deliver(
        &self,
        body: Result<Bytes, BytesRejection>,
    ) -> Result<(), Refusal> {
        let intake = self.intake;
        intake.require_restore_decision()?;
        let body = body.map_err(|rejection| {
            let why = "the submission is too large or incomplete";
            Refusal::new(rejection.status(), DeliveryOutcome::Unreadable, why)
        })?;

        let headers = sender_headers(self.headers);
        let request = Request { headers, body: body.to_vec(), ..Request::default() };
        let id = format!("{:032x}-{}", xxh3_128(&body), intake.arrived_at / DEDUP_PERIOD_MICROS);
        let mut items = public_form::map_submission(&intake.settings, &request, &id)?;
        if public_form::is_honeypot_filled(self.form, &request) {
            let why = "discarded, because the trap for bots was filled in";
            intake.record_request(StatusCode::SEE_OTHER, DeliveryOutcome::Ignored, why);
            return Ok(());
        }

        let mut limits = vec![SubmissionLimit::for_source(&intake.hook, self.form, self.source)];
        if let Some(event) = items.items.first_mut().and_then(|item| item.event.as_mut().ok()) {
            event.signal.consent = consent::consent_statement_for_signal(self.consent_evidence());
            let address = &event.signal.identifiers[0].value;
            limits.push(SubmissionLimit::for_address(&intake.hook, self.form, address));
        }
        limits.extend(SubmissionLimit::for_day(&intake.hook, self.form));
        self.deliver_within_limits(&limits, items).await
    }

    fn consent_evidence(&self) -> consent_statement::Kind {
        let ip = self.source.filter(|_| self.form.record_ip);
        consent_statement::Kind::Submission(consent_statement::Submission {
            form: self.intake.hook.name.clone(),
            wording: self.form.wording.clone(),
            ip: ip.map(|ip| ip.to_string()).unwrap_or_default(),
            topics: self.form.topics.clone(),
            double_opt_in: self.form.confirmation.is_some(),
        })
    }

    /// Only a submission that has an effect counts towards the limits.
    async fn deliver_within_limits(
        &self,
        limits: &[SubmissionLimit],
        items: Items,
    ) -> Result<(), Refusal> {
        let intake = self.intake;
        let allowances = &intake.api.allowances;
        allowances.take(limits).map_err(|reached| self.refuse_over_limit(reached))?;

        let delivered = Box::pin(intake.deliver(items, false))
            .await
            .inspect_err(|_| allowances.refund(limits))?;
        if let Some((_, _, why)) = delivered.required_retry() {
            allowances.refund(limits);
            return Err(Refusal::unavailable(why));
        }
        if delivered.counts().contains_key(&DeliveryOutcome::Duplicate) {
            allowances.refund(limits);
        }

        intake.record_results(&delivered, StatusCode::SEE_OTHER);
        Ok(())
    }

    /// Explains a limit to the form's owner, and reports it if it may turn real visitors away.
    fn refuse_over_limit(&self, reached: LimitKind) -> Refusal {
        let proxy = self.source.filter(|source| is_from_untrusted_proxy(*source, self.headers));
        match (reached, proxy) {
            (LimitKind::Address, _) => {
                rate_limit_refusal("one email address has reached `per_address`")
            }
            (LimitKind::Source, None) => rate_limit_refusal(
                "one IP address has reached `per_source`; a proxy must send X-Forwarded-For",
            ),
            (LimitKind::Source, Some(proxy)) => {
                self.report_problem(FormProblem::UntrustedProxy);
                rate_limit_refusal(&format!(
                    "the proxy {proxy} has reached `per_source`; it must send X-Forwarded-For and be in \
                     `listen.trusted_proxies`"
                ))
            }
            (LimitKind::Total, _) => {
                self.report_problem(FormProblem::DailyLimit);
                rate_limit_refusal("the form has reached its daily limit, `per_day`")
            }
        }
    }

    fn report_problem(&self, problem: FormProblem) {
        let hook = &self.intake.hook;
        self.intake.api.form_problems.record(&hook.workspace, &hook.name, problem);
    }
}

fn rate_limit_refusal(why: &str) -> Refusal {
    Refusal::new(StatusCode::TOO_MANY_REQUESTS, DeliveryOutcome::RateLimited, why)
}
