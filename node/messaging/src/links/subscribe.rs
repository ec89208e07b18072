//! What the button behind a `subscribe:` link does.
//!
//! The topics change first, so that a welcome on one of them is not skipped. Every step can be
//! repeated, and the reader is asked to try again if one fails.

use super::visit::LinkVisit;
use crate::sign_ups::{UntickedTopics, answers_with_unticked, find_unticked_topics};
use crate::suppressions::topics;
use crate::suppressions::{READER_ACTOR, listing};
use sojourn_engine::catalog::consent::refused_all_messages_at;
use sojourn_engine::catalog::topics::Subscriber;
use sojourn_engine::convert::consent::consent_statement_for_signal;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_journey::customers::contact::consent::{CONFIRMED_SIGNAL, resubscribed_at};
use sojourn_journey::customers::contact::request::is_current_address;
use sojourn_journey::customers::contact::sign_up::SignUp;
use sojourn_journey::customers::contact::topic::Topic;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::signals::send_internal;
use sojourn_proto::v1::{self, SuppressionReason, consent_statement};
use std::net::IpAddr;
use tonic::Status;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SubscriptionState {
    Unconfirmed,
    Subscribed,
    /// The reader has opted out since they signed up, has been erased or removed, or is not the
    /// customer. Signing up again would work.
    Outdated,
    /// The reader's address is blocked, or the change did not take effect.
    Refused,
}

/// How much a reader's press of the button can change.
enum PermittedChange {
    /// The state is `Outdated` or `Refused`.
    Nothing(SubscriptionState),
    /// The email did not go to the customer's current address, so it cannot speak for them overall.
    TopicsOnly,
    /// It is the customer's explicit consent, which lifts the opt-out with this time.
    Consent { opted_out_at: Option<i64> },
}

/// The subscription that a link offers its reader.
pub(super) struct SubscriptionOffer<'a> {
    visit: &'a LinkVisit,
    /// The sign-up that the email was sent for, if it is still open.
    pub sign_up: Option<&'a SignUp>,
    /// The settings of the form that caused the email; the defaults if none did.
    pub form: v1::PublicForm,
    pub topics: Vec<&'a Topic>,
}

impl<'a> SubscriptionOffer<'a> {
    /// Returns `None` if the contact policy has none of the link's topics.
    pub fn new(visit: &'a LinkVisit, named_topic: Option<&str>) -> Option<SubscriptionOffer<'a>> {
        let linked = visit.link.sign_up();
        let sign_up =
            linked.as_ref().and_then(|l| visit.customer()?.find_open_sign_up(l.submitted_at));
        let hooks = visit.api.catalog.hooks();
        let form = linked
            .as_ref()
            .and_then(|linked| hooks.public_form(&visit.link.workspace, &linked.form));
        let form = form.unwrap_or_default();

        let of_form = linked.map(|linked| linked.topics).unwrap_or_default();
        let names = Vec::from_iter(of_form.iter().map(String::as_str).chain(named_topic));
        let all_topics = visit.policy.topics().iter();
        let topics = Vec::from_iter(all_topics.filter(|t| names.contains(&t.topic.as_str())));
        let is_available = names.is_empty() || !topics.is_empty();
        is_available.then_some(SubscriptionOffer { visit, sign_up, form, topics })
    }

    /// Whether the button would work.
    pub async fn predict_state(&self) -> Result<SubscriptionState, Status> {
        Ok(match self.permitted_change().await? {
            PermittedChange::Nothing(state) => state,
            PermittedChange::TopicsOnly | PermittedChange::Consent { .. } => {
                SubscriptionState::Unconfirmed
            }
        })
    }

    /// Subscribes the reader, who has pressed the button from this IP address.
    pub async fn accept(&self, ip: Option<IpAddr>) -> Result<SubscriptionState, Status> {
        let visit = self.visit;
        match self.permitted_change().await? {
            PermittedChange::Nothing(state) => return Ok(state),
            // Existing subscribers confirm too, so that a journey that waits for them continues.
            PermittedChange::TopicsOnly => visit.join_topics(&self.topic_names()).await?,
            PermittedChange::Consent { opted_out_at } => {
                self.give_consent(opted_out_at, ip).await?
            }
        }

        let customer = visit.current_customer().await?;
        let is_unsubscribed = visit.consent(customer.as_deref()).await?.is_unsubscribed;
        let choices = visit.topics().await?;
        let has_topics = self.topics.iter().all(|topic| choices.contains(&(*topic, true)));
        Ok(if has_topics && !is_unsubscribed {
            SubscriptionState::Subscribed
        } else {
            SubscriptionState::Refused
        })
    }

    /// Where the reader can sign up again: on the form's own page, or else on the website that
    /// embeds it. `root` leads from the current page to the public URL.
    pub fn sign_up_url(&self, root: &str) -> Option<String> {
        let LinkVisit { api, link, .. } = self.visit;
        let hooks = api.catalog.hooks();
        let hook = hooks.get(&link.workspace, &link.sign_up()?.form)?;
        if self.form.hosted {
            return Some(format!("{root}forms/{}", hooks.url_token(hook, hook.generation)));
        }

        let state = api.catalog.state();
        let website = &state.workspaces.get(&link.workspace)?.company.as_ref()?.website;
        let is_web_address = website.starts_with("https://") || website.starts_with("http://");
        is_web_address.then(|| website.clone())
    }

    fn topic_names(&self) -> Vec<String> {
        self.topics.iter().map(|topic| topic.topic.clone()).collect()
    }

    async fn permitted_change(&self) -> Result<PermittedChange, Status> {
        let visit = self.visit;
        if !visit.is_complete {
            return Err(Status::unavailable("the customer could not be looked up"));
        }
        let outdated = PermittedChange::Nothing(SubscriptionState::Outdated);
        let Some(customer) = visit.customer() else { return Ok(outdated) };

        let speaks_for_customer = is_current_address(&visit.link.metadata_text("to"), customer);
        if !speaks_for_customer {
            let is_refused = self.topics.is_empty()
                || visit.link.sign_up().is_some()
                || visit.consent(Some(customer)).await?.is_unsubscribed;
            return Ok(if is_refused { outdated } else { PermittedChange::TopicsOnly });
        }

        let who = Subscriber::from_customer(customer);
        let call = CallContext::internal();
        let listing = listing::fetch(&visit.api, &call, &visit.link.workspace, &who, false).await?;
        let is_blocked = listing.entries.iter().any(|entry| {
            entry.reason() != SuppressionReason::Unsubscribed
                && Some(&entry.address) == visit.address.as_ref()
        });

        let opted_out_at = refused_all_messages_at(customer, &listing);
        let submitted_at = self.sign_up.map(|sign_up| sign_up.submitted_at.0);
        let is_outdated = opted_out_at.is_some() && submitted_at <= opted_out_at;
        Ok(if is_blocked {
            PermittedChange::Nothing(SubscriptionState::Refused)
        } else if is_outdated {
            outdated
        } else {
            PermittedChange::Consent { opted_out_at }
        })
    }

    async fn give_consent(
        &self,
        opted_out_at: Option<i64>,
        ip: Option<IpAddr>,
    ) -> Result<(), Status> {
        let visit = self.visit;
        let mut request = v1::SetTopicsRequest {
            workspace: visit.link.workspace.clone(),
            subscribe: self.topic_names(),
            actor: READER_ACTOR.to_owned(),
            ..Default::default()
        };

        let mut choices = Vec::new();
        let mut unticked = Vec::new();
        if !self.topics.is_empty() {
            if opted_out_at.is_some() {
                request.unsubscribe = self.allowed_topics_outside_offer().await?;
            } else {
                let found = self.unticked_topics().await?;
                unticked = found.without_consent;
                request.unsubscribe = found.to_turn_off;
            }
            let who = visit.subscriber_for_opt_in();
            choices = topics::set(&visit.api, &CallContext::internal(), &who, &request).await?;
        }

        if !self.is_confirmed_already() {
            self.send_confirmed_signal(&request, &unticked, ip, opted_out_at.is_some()).await?;
        }
        if opted_out_at.is_some() {
            let removal = v1::RemoveSuppressionRequest {
                workspace: visit.link.workspace.clone(),
                address: visit.address.clone().unwrap_or_default(),
                reason: SuppressionReason::Unsubscribed.into(),
                actor: READER_ACTOR.to_owned(),
                not_after: opted_out_at,
                topic: String::new(),
            };
            crate::suppressions::remove(&visit.api, &CallContext::internal(), &removal).await?;
        }

        // The other topics were off before too, so journeys are not told that the reader left them.
        request.unsubscribe.clear();
        visit.notify_journeys_of_topic_changes(&request, &choices).await;
        Ok(())
    }

    /// The topics that lifting a full opt-out would turn on, although the reader has not asked for
    /// them.
    async fn allowed_topics_outside_offer(&self) -> Result<Vec<String>, Status> {
        let mut choices = self.visit.topics().await?;
        choices.retain(|(topic, is_allowed)| *is_allowed && !self.topics.contains(topic));
        Ok(choices.into_iter().map(|(topic, _)| topic.topic.clone()).collect())
    }

    async fn unticked_topics(&self) -> Result<UntickedTopics, Status> {
        let LinkVisit { api, link, .. } = self.visit;
        let open = self.visit.customer().zip(self.sign_up);
        let Some((customer, sign_up)) = open else { return Ok(UntickedTopics::default()) };
        find_unticked_topics(api, &link.workspace, &self.form, customer, sign_up).await
    }

    /// Whether the link's sign-up was confirmed earlier, possibly through another email.
    fn is_confirmed_already(&self) -> bool {
        let consented_at = self.visit.customer().and_then(resubscribed_at);
        let linked = self.visit.link.sign_up();
        self.sign_up.is_none() && linked.is_some_and(|l| consented_at >= Some(l.submitted_at))
    }

    async fn send_confirmed_signal(
        &self,
        topics: &v1::SetTopicsRequest,
        unticked: &[String],
        ip: Option<IpAddr>,
        lifts_opt_out: bool,
    ) -> Result<(), Status> {
        let LinkVisit { api, link, recipient, .. } = self.visit;
        let Some(recipient) = recipient else { return Ok(()) };
        let linked = link.sign_up();
        let ip = ip.filter(|_| self.form.record_ip).map(|ip| ip.to_canonical().to_string());
        let confirmation = consent_statement::Confirmation {
            submitted_at: linked.as_ref().map(|linked| linked.submitted_at.0),
            form: linked.map(|linked| linked.form).unwrap_or_default(),
            ip: ip.unwrap_or_default(),
            topics: answers_with_unticked(topics, unticked),
            single_opt_in: false,
            lifts_opt_out,
        };

        let data = serde_json::json!({ "form": confirmation.form, "topics": topics.subscribe });
        let data = data.to_string();
        let signal = v1::Signal {
            // Pressing the same button again is a duplicate.
            id: format!("{}.confirmed.{:x}", link.key, xxhash_rust::xxh3::xxh3_64(data.as_bytes())),
            source: "sojourn".to_owned(),
            r#type: CONFIRMED_SIGNAL.to_owned(),
            identifiers: vec![identifier_to_proto(&recipient.key)],
            data: data.into(),
            unless_erased_since: Some(recipient.known_since.0),
            consent: consent_statement_for_signal(consent_statement::Kind::Confirmation(
                confirmation,
            )),
            ..v1::Signal::default()
        };
        if send_internal(api, &link.workspace, signal).await {
            Ok(())
        } else {
            Err(Status::unavailable("the customer's record could not be updated"))
        }
    }
}
