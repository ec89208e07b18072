//! Finds the customer who wrote a reply, and the email that it answers.
//!
//! A `Message-ID` names the execution that sent the email, so it leads to the customer whoever
//! answers. Without such an ID, the search starts from the author's addresses.

use crate::hooks::HooksService;
use crate::hooks::feedback::find_customers_by_address;
use crate::hooks::private_recipients::WITHHELD;
use serde_json::json;
use sojourn_engine::actions::email::message_id;
use sojourn_engine::catalog::address::normalize;
use sojourn_engine::clock;
use sojourn_engine::convert::value::{identifier_from_proto, identifier_to_proto};
use sojourn_engine::messages::{
    OWN_SIGNAL_SOURCE, all_events_request, build_email_signal, is_customer_email,
    read_customer_history,
};
use sojourn_formats::hook::inbound::InboundEmail;
use sojourn_journey::customers::contact::EMAIL_CHANNEL;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::signal::{Identifier, REPLIED};
use sojourn_journey::data::time::Span;
use sojourn_node_journeys::executions::{ExecutionsService, read_error_status};
use sojourn_node_journeys::linking::commands::resolve;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::PastRequest;
use sojourn_proto::v1::{self, MessageEvent, message_event::Kind};
use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;
use tonic::{Code, Status};

/// How long after an email a reply counts, if it does not name the email's ID.
const UNNAMED_REPLY_WINDOW: Span = Span::from_seconds(90 * 86_400);
/// How far the clock of a reply's author may be behind.
const MAX_AUTHOR_CLOCK_LAG: Span = Span::from_seconds(60);
/// The wait for the record of an email that the relay may just have accepted.
const SEND_RECORDING_DELAY: Duration = Duration::from_secs(1);

/// The executions in a reply's thread that are looked up.
const MAX_QUOTED_EXECUTIONS: usize = 5;

/// Why an incoming email raises no signal.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum NoSignal {
    Ignored(&'static str),
    AlreadyRecorded,
}

type SignalOrReason = Result<v1::Signal, NoSignal>;

/// The emails of the customers whom a reply may concern.
#[derive(Default)]
struct Candidates {
    /// The event that sent each email, with its customer's key.
    sent: Vec<(MessageEvent, Identifier)>,
    /// The keys of the customers who have been read.
    customers: Vec<Identifier>,
    /// The IDs of the signals that their earlier replies have raised.
    reply_signal_ids: Vec<String>,
    has_waiting_email: bool,
    /// Whether the address was recently sent private data, which a changed subject could quote.
    has_private_data: bool,
}

pub(super) async fn reply_signal(
    service: &HooksService,
    workspace: &str,
    reply: &InboundEmail,
) -> Result<SignalOrReason, Status> {
    let Ok(from) = normalize(&reply.from) else {
        return Ok(Err(NoSignal::Ignored("the email's sender is not a valid address")));
    };

    let api = &service.api;
    let mut candidates = Candidates::find(api, workspace, reply, &from).await?;
    if candidates.has_waiting_email && candidates.named_by(reply).is_none() {
        tokio::time::sleep(SEND_RECORDING_DELAY).await;
        candidates = Candidates::find(api, workspace, reply, &from).await?;
    }

    // A customer can answer from another of their addresses than the one that got the email.
    let recipient = candidates.named_by(reply).map_or("", |(sent, _)| sent.to.as_str());
    let addresses = format!("{from} {recipient}");
    let private = service.private_recipients.named_in(api, workspace, addresses.as_bytes()).await;
    candidates.has_private_data = !private.is_empty();
    Ok(candidates.to_signal(reply, &from, clock::wall().0))
}

/// The key of the customer who has an execution now; `None` if it is unknown or has been erased.
async fn customer_of_execution(
    api: &Arc<ApiContext>,
    workspace: &str,
    id: ExecutionId,
) -> Result<Option<Identifier>, Status> {
    let execution = v1::ExecutionRef {
        workspace: workspace.to_owned(),
        id: id.to_string(),
        ..v1::ExecutionRef::default()
    };
    let request = v1::GetExecutionRequest { execution: Some(execution), options: None };
    let executions = ExecutionsService::from(api.clone());

    match Box::pin(executions.get(CallContext::internal(), request)).await {
        Ok(found) => Ok(found.execution.and_then(|one| one.customer).map(identifier_from_proto)),
        Err(status) if matches!(status.code(), Code::NotFound | Code::InvalidArgument) => Ok(None),
        Err(status) => Err(status),
    }
}

/// How far back in a reply's thread an email is. Amazon SES replaces our ID with its own.
fn distance_in_thread(reply: &InboundEmail, sent: &MessageEvent) -> Option<usize> {
    let own = reply.distance_to_message(&message_id(&sent.id));
    own.or_else(|| reply.distance_to_message(&sent.provider_id))
}

impl Candidates {
    async fn find(
        api: &Arc<ApiContext>,
        workspace: &str,
        reply: &InboundEmail,
        from: &str,
    ) -> Result<Candidates, Status> {
        let mut candidates = Candidates::default();
        for execution in reply.quoted_executions().take(MAX_QUOTED_EXECUTIONS) {
            if let Some(key) = customer_of_execution(api, workspace, execution).await? {
                candidates.add_customer(api, workspace, &key).await?;
            }
            if candidates.named_by(reply).is_some() {
                return Ok(candidates);
            }
        }

        for address in [from, reply.reply_to.as_str()] {
            if let Ok(identifier) = Identifier::new(EMAIL_CHANNEL, address) {
                candidates.add_customer(api, workspace, &identifier).await?;
            }
        }

        // Customers who have the address only as an attribute take a search.
        if candidates.named_by(reply).is_none() {
            for key in find_customers_by_address(api, workspace, from).await? {
                candidates.add_customer(api, workspace, &key).await?;
            }
        }
        Ok(candidates)
    }

    async fn add_customer(
        &mut self,
        api: &ApiContext,
        workspace: &str,
        identifier: &Identifier,
    ) -> Result<(), Status> {
        let call = CallContext::internal();
        let found = Box::pin(resolve(api, &call, workspace, identifier)).await?;
        let Some(customer) = found.filter(|one| !self.customers.contains(&one.key)) else {
            return Ok(());
        };
        let types = [(REPLIED.to_owned(), i64::MIN)].into();
        let request = PastRequest { types, ..all_events_request() };
        let history =
            read_customer_history(&*api.router, workspace, &customer, request, call.until)
                .await
                .map_err(|error| read_error_status(&error))?;

        let replies = history.signals.into_iter().filter_map(|past| past.signal);
        self.reply_signal_ids.extend(replies.map(|signal| signal.id));

        let mut events = history.messages;
        events.retain(is_customer_email);
        events.sort_by_key(|event| event.time);
        self.has_waiting_email |= events.last().is_some_and(|last| last.kind() == Kind::Waiting);
        events.retain(|event| event.kind() == Kind::Sent);
        self.sent.extend(events.into_iter().map(|event| (event, customer.key.clone())));
        self.customers.push(customer.key);
        Ok(())
    }

    /// The latest email in the reply's thread.
    fn named_by(&self, reply: &InboundEmail) -> Option<&(MessageEvent, Identifier)> {
        let named = self
            .sent
            .iter()
            .filter_map(|candidate| Some((distance_in_thread(reply, &candidate.0)?, candidate)));
        named.min_by_key(|(distance, _)| *distance).map(|(_, candidate)| candidate)
    }

    fn to_signal(&self, reply: &InboundEmail, from: &str, now: i64) -> SignalOrReason {
        if self.customers.is_empty() {
            return Err(NoSignal::Ignored(
                "the email quotes none of Sojourn's, and its sender is not a customer",
            ));
        }
        if let Some((sent, _)) = self.named_by(reply)
            && let Some(distance) = distance_in_thread(reply, sent)
            && normalize(&sent.to).is_ok_and(|to| reply.is_from_staff_to(&to, distance))
        {
            return Err(NoSignal::Ignored("your own team wrote the email to the customer"));
        }

        // A repeated delivery could match a newer email, such as the journey's answer to this reply.
        if self.reply_signal_ids.iter().any(|id| id.ends_with(&reply.fingerprint)) {
            return Err(NoSignal::AlreadyRecorded);
        }

        let mut recent = Vec::from_iter(self.sent.iter().filter(|(sent, _)| {
            now - sent.time <= UNNAMED_REPLY_WINDOW.0
                && normalize(&sent.to).is_ok_and(|to| to == from)
        }));
        // A provider can deliver a reply after the next email with the same subject was sent.
        let written_at = reply.written_at.unwrap_or(now).saturating_add(MAX_AUTHOR_CLOCK_LAG.0);
        recent.sort_by_key(|(sent, _)| (sent.time > written_at, Reverse(sent.time)));
        let by_subject =
            recent.iter().copied().find(|(sent, _)| reply.repeats_subject(&sent.subject));

        // Even a subject that matches can quote a secret, in a tag or a prefix.
        let subject = match by_subject {
            _ if !self.has_private_data => reply.subject.clone(),
            Some((sent, _)) => format!("Re: {}", sent.subject),
            None => WITHHELD.to_owned(),
        };
        let mut data = json!({ "from": from, "subject": subject });
        if let Some((sent, key)) = self.named_by(reply).or(by_subject) {
            data["version"] = json!(sent.version);
            return Ok(v1::Signal {
                id: format!("{}.{REPLIED}.{}", sent.id, reply.fingerprint),
                unless_erased_since: Some(sent.time),
                ..build_email_signal(sent, key, REPLIED, data)
            });
        }

        // Without references, nothing says that the reply is about someone else's email.
        match recent.first().filter(|_| !reply.has_references()) {
            Some((sent, key)) => Ok(v1::Signal {
                id: format!("reply.{}", reply.fingerprint),
                source: OWN_SIGNAL_SOURCE.to_owned(),
                r#type: REPLIED.to_owned(),
                identifiers: vec![identifier_to_proto(key)],
                data: data.to_string().into(),
                unless_erased_since: Some(sent.time),
                ..v1::Signal::default()
            }),
            None => Err(NoSignal::Ignored(
                "the email does not answer one that Sojourn sent to this customer",
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_formats::hook::Request;
    use sojourn_formats::hook::inbound::InboundFormat;

    const ANN: &str = "ann@example.org";
    const DAY: i64 = 86_400_000_000;
    /// 2026-03-10, at midnight in UTC.
    const NOW: i64 = 20_522 * DAY;

    fn ann() -> Candidates {
        let key = Identifier::new("id", "ann").unwrap();
        let emails = [
            ("old", 100, "Your trial", ""),
            ("welcome", 9, "Welcome", "0100018e-7f3a"),
            ("first_tip", 5, "A tip", ""),
            ("second_tip", 1, "A tip", ""),
        ];
        let sent = emails.map(|(place, days_ago, subject, provider_id)| {
            let event = MessageEvent {
                id: place.to_owned(),
                place: place.to_owned(),
                time: NOW - days_ago * DAY,
                to: format!("Ann <{ANN}>"),
                subject: subject.to_owned(),
                provider_id: provider_id.to_owned(),
                ..MessageEvent::default()
            };
            (event, key.clone())
        });
        Candidates { sent: sent.into(), customers: vec![key], ..Candidates::default() }
    }

    fn signal_of(candidates: &Candidates, headers: &str) -> SignalOrReason {
        let body = format!("From: {ANN}\n{headers}\n\nHello").into_bytes();
        let read = InboundFormat::Mime.read(Request { body, ..Request::default() }).unwrap();
        candidates.to_signal(&read.email.unwrap(), ANN, NOW)
    }

    /// The data of the signal that a reply with these headers raises, if it raises one.
    fn signal_data(headers: &str, has_private_data: bool) -> Option<serde_json::Value> {
        let signal = signal_of(&Candidates { has_private_data, ..ann() }, headers).ok()?;
        Some(serde_json::from_slice(&signal.data).unwrap())
    }

    /// The place of the answered email: `unknown` if the signal names none, and `ignored` if there is
    /// no signal.
    fn answered_place(headers: &str) -> String {
        let Some(data) = signal_data(headers, false) else { return "ignored".to_owned() };
        data["place"].as_str().unwrap_or("unknown").to_owned()
    }

    #[test]
    fn a_repeated_delivery_does_not_answer_a_newer_email_with_the_same_subject() {
        let headers = |id: &str| format!("Subject: Re: A tip\nMessage-ID: <{id}@example.org>");
        let mut earlier = ann();
        earlier.sent.pop();
        let first = signal_of(&earlier, &headers("one")).unwrap();

        let later = Candidates { reply_signal_ids: vec![first.id], ..ann() };
        assert_eq!(signal_of(&later, &headers("one")).err(), Some(NoSignal::AlreadyRecorded));
        assert!(signal_of(&later, &headers("two")).unwrap().id.starts_with("second_tip."));
    }

    #[test]
    fn anyones_reply_answers_the_email_that_it_quotes_unless_the_team_wrote_to_the_customer() {
        let execution = ExecutionId { customer: 1, slot: 2, run: 1 };
        let quoted = format!("<{execution}.{}@mail.shop.test>", message_id("welcome"));
        for (from, to, is_reply) in [
            ("colleague@example.org", "hello@shop.test, Ann <ann@example.org>", true),
            ("hello@shop.test", "hello@shop.test", true),
            ("sam@shop.test", "Ann <ANN@example.org>", false),
        ] {
            let body = format!("From: {from}\nTo: {to}\nIn-Reply-To: {quoted}\n\nHello").into();
            let read = InboundFormat::Mime.read(Request { body, ..Request::default() }).unwrap();
            let reply = read.email.unwrap();
            assert_eq!(Vec::from_iter(reply.quoted_executions()), [execution]);

            let signal = ann().to_signal(&reply, from, NOW);
            assert_eq!(signal.is_ok_and(|one| one.id.starts_with("welcome.")), is_reply, "{from}");
        }
    }

    #[test]
    fn a_changed_subject_is_withheld_after_private_data() {
        for (subject, has_private_data, expected) in [
            ("Re: Welcome", true, "Re: Welcome"),
            ("Re: [481516] Welcome", true, "Re: Welcome"),
            ("Re: Welcome, but 481516 fails", true, WITHHELD),
            ("Re: Welcome, but 481516 fails", false, "Re: Welcome, but 481516 fails"),
        ] {
            let data = signal_data(&format!("Subject: {subject}"), has_private_data).unwrap();
            assert_eq!(data["subject"], expected);
        }
    }

    #[test]
    fn a_reply_answers_the_email_that_it_names_or_else_the_latest_with_its_subject() {
        let [old, first] = ["old", "first_tip"].map(|key| format!("<{}@a.test>", message_id(key)));
        for (headers, expected) in [
            (format!("Subject: Re: A tip\nIn-Reply-To: {first}"), "first_tip"),
            (format!("Subject: A question\nIn-Reply-To: {old}"), "old"),
            (format!("In-Reply-To: <staff@a.test>\nReferences: {old} {first}"), "first_tip"),
            ("In-Reply-To: <0100018e-7f3a@eu-west-1.amazonses.com>".to_owned(), "welcome"),
            ("Subject: AW: welcome\nIn-Reply-To: <replaced@a.test>".to_owned(), "welcome"),
            ("Subject: Re: A tip".to_owned(), "second_tip"),
            ("Subject: Re: A tip\nDate: Sat, 7 Mar 2026 09:00:00 +0000".to_owned(), "first_tip"),
            ("Subject: Re: Your trial".to_owned(), "unknown"),
            ("Subject: Re: Lunch\nIn-Reply-To: <staff@a.test>".to_owned(), "ignored"),
        ] {
            assert_eq!(answered_place(&headers), expected, "{headers}");
        }
    }
}
