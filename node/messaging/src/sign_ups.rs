//! Completes the sign-ups of forms with single opt-in, and decides what an unticked topic means.
//!
//! Single opt-in takes the same steps as a confirmation, but anyone can submit any address. It is
//! therefore refused to people who have opted out, and neither step can lift an opt-out that
//! arrives after that check.

use crate::suppressions::listing;
use crate::suppressions::topics::{self, resolve_customer, topic_answers};
use sojourn_engine::catalog::address::normalize;
use sojourn_engine::catalog::consent::{
    ConsentObjection, explicit_topic_choices, is_unclear, refused_all_messages_at,
    suppression_applies,
};
use sojourn_engine::catalog::topics::Subscriber;
use sojourn_engine::convert::consent::consent_statement_for_signal;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_journey::customers::contact::basis::ConsentBasis;
use sojourn_journey::customers::contact::consent::{CONFIRMED_SIGNAL, unsubscribed_at};
use sojourn_journey::customers::contact::permission::{
    MissingConsent, RequiredConsent, has_consented,
};
use sojourn_journey::customers::contact::request::is_current_address;
use sojourn_journey::customers::contact::sign_up::SignUp;
use sojourn_journey::customers::contact::unconfirmed::is_unconfirmed;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::signals::send_internal;
use sojourn_proto::v1::consent_statement::{self, TopicAnswer};
use sojourn_proto::v1::{self, ConsentState};
use tonic::Status;

/// The actor of the topic choices that single opt-in records.
const FORM_ACTOR: &str = "sign-up form";

/// One submission of a form with single opt-in.
pub struct SingleOptIn<'a> {
    pub api: &'a ApiContext,
    pub workspace: &'a str,
    pub form_name: &'a str,
    pub form: &'a v1::PublicForm,
    /// The email address that was submitted.
    pub address: &'a Identifier,
    pub topics: &'a [String],
}

impl SingleOptIn<'_> {
    /// Whether only the owner of the address can subscribe it.
    ///
    /// # Errors
    /// The customer or the suppression list cannot be read.
    pub async fn needs_confirmation(&self) -> Result<bool, Status> {
        let customer = resolve_customer(self.api, self.workspace, self.address).await?;
        self.is_refused_for(&customer).await
    }

    /// Whether the customer has already given all the consent that the submission would record.
    ///
    /// # Errors
    /// The customer or their topics cannot be read.
    pub async fn changes_nothing(&self, agrees_to_tracking: bool) -> Result<bool, Status> {
        let customer = resolve_customer(self.api, self.workspace, self.address).await?;
        // An attempt that failed may have changed the topics without sending its signal.
        let is_unfinished = customer.open_sign_ups().any(|sign_up| self.can_complete(sign_up));
        let adds_tracking = agrees_to_tracking && customer.tracking_choice().is_none();
        let is_subscribed = has_consented(&customer, None, &Default::default());
        if !is_subscribed || is_unfinished || adds_tracking {
            return Ok(false);
        }

        let who = Subscriber::from_customer(&customer);
        let call = CallContext::internal();
        let choices = topics::fetch_choices(self.api, &call, self.workspace, &who).await?;
        let explicit = explicit_topic_choices(&choices);
        // Consent that rests on other topics ends with them, so even a default topic adds to it.
        let is_general = customer.consent_basis(&|_| Vec::new()) == ConsentBasis::General;
        let mut chosen = choices.iter().filter(|choice| self.topics.contains(&choice.topic));
        Ok(chosen.all(|choice| {
            let is_covered =
                is_general && has_consented(&customer, Some(choice.topic.as_str()), &explicit);
            choice.subscribed && (is_covered || choice.state() == ConsentState::Subscribed)
        }))
    }

    /// Completes the sign-up that the submission has opened. It can be repeated after a failure.
    ///
    /// # Errors
    /// A step failed or has an unknown outcome.
    pub async fn subscribe(&self) -> Result<(), Status> {
        let customer = resolve_customer(self.api, self.workspace, self.address).await?;
        let is_own = |sign_up: &&SignUp| self.can_complete(sign_up);
        let Some(sign_up) = customer.open_sign_ups().rfind(is_own) else { return Ok(()) };
        if self.is_refused_for(&customer).await? {
            return Ok(());
        }

        // The topics change first, so that a welcome on one of them is not skipped.
        let policy = topics::policy(self.api, self.workspace);
        let known = self.topics.iter().filter(|name| policy.topic(name).is_some());
        let unticked =
            find_unticked_topics(self.api, self.workspace, self.form, &customer, sign_up).await?;
        let request = v1::SetTopicsRequest {
            workspace: self.workspace.to_owned(),
            subscribe: known.cloned().collect(),
            unsubscribe: unticked.to_turn_off,
            actor: FORM_ACTOR.to_owned(),
            keep_opt_outs: true,
            ..Default::default()
        };
        if request.subscribe.is_empty() && !self.topics.is_empty() {
            return Err(Status::unavailable("the contact policy has none of the chosen topics"));
        }
        if request.subscribe.is_empty() {
            return self.send_confirmed_signal(sign_up, &request, &[]).await;
        }
        let who = Subscriber::from_customer(&customer);
        let choices = topics::set(self.api, &CallContext::internal(), &who, &request).await?;
        self.send_confirmed_signal(sign_up, &request, &unticked.without_consent).await?;

        // The unticked topics were off before too, so journeys are not told of them.
        let joined = v1::SetTopicsRequest { unsubscribe: Vec::new(), ..request };
        let subscriber = (self.address, sign_up.submitted_at);
        topics::announce_topic_changes(self.api, subscriber, &joined, &choices).await;
        Ok(())
    }

    fn can_complete(&self, sign_up: &SignUp) -> bool {
        sign_up.double_opt_in && sign_up.form == self.form_name && sign_up.topics == self.topics
    }

    async fn is_refused_for(&self, customer: &Customer) -> Result<bool, Status> {
        let Ok(address) = normalize(&self.address.value) else { return Ok(true) };
        let was_erased = self.api.catalog.state().is_erased_address(self.workspace, &address);
        let has_left_last_topic = broadcast_objection(self.api, self.workspace, customer)
            == Some(ConsentObjection::Missing(MissingConsent::LeftTopics));
        if was_erased || has_left_last_topic || !is_current_address(&self.address.value, customer) {
            return Ok(true);
        }

        let who = Subscriber::from_customer(customer);
        let call = CallContext::internal();
        let listing = listing::fetch(self.api, &call, self.workspace, &who, true).await?;
        let mut entries = listing.entries.iter();
        let is_listed = entries.any(|entry| {
            entry.address == address && !is_unclear(entry) && suppression_applies(entry, customer)
        });
        let mut left =
            listing.topics.iter().filter(|choice| choice.state() == ConsentState::OptedOut);
        let has_left_topic = left.any(|choice| self.topics.contains(&choice.topic));
        Ok(is_listed || has_left_topic || refused_all_messages_at(customer, &listing).is_some())
    }

    async fn send_confirmed_signal(
        &self,
        sign_up: &SignUp,
        topics: &v1::SetTopicsRequest,
        unticked: &[String],
    ) -> Result<(), Status> {
        let submitted_at = sign_up.submitted_at.0;
        let confirmation = consent_statement::Confirmation {
            submitted_at: Some(submitted_at),
            form: self.form_name.to_owned(),
            ip: String::new(),
            topics: answers_with_unticked(topics, unticked),
            single_opt_in: true,
            lifts_opt_out: false,
        };
        let data = serde_json::json!({
            "form": self.form_name,
            "topics": topics.subscribe,
            "single_opt_in": true,
        });
        let signal = v1::Signal {
            id: format!("form.{}.{submitted_at}.subscribed", self.form_name),
            source: "sojourn".to_owned(),
            r#type: CONFIRMED_SIGNAL.to_owned(),
            identifiers: vec![identifier_to_proto(self.address)],
            data: data.to_string().into(),
            unless_erased_since: Some(submitted_at),
            consent: consent_statement_for_signal(consent_statement::Kind::Confirmation(
                confirmation,
            )),
            ..v1::Signal::default()
        };
        if send_internal(self.api, self.workspace, signal).await {
            Ok(())
        } else {
            Err(Status::unavailable("the customer's record could not be updated"))
        }
    }
}

fn broadcast_objection(
    api: &ApiContext,
    workspace: &str,
    customer: &Customer,
) -> Option<ConsentObjection> {
    let policy = topics::policy(api, workspace);
    api.catalog.state().broadcast_objection(workspace, &policy, customer)
}

/// The optional topics that a visitor left unticked, but on which completing their sign-up would
/// start broadcasts, because everyone gets them by default.
#[derive(Default)]
pub(crate) struct UntickedTopics {
    /// Recorded as lacking consent, which stops broadcasts and the journeys that require consent.
    pub without_consent: Vec<String>,
    /// Also turned off for every journey. Empty if the customer gets journeys' messages already.
    pub to_turn_off: Vec<String>,
}

/// Finds a sign-up's [`UntickedTopics`]. A customer who gets broadcasts already has none.
pub(crate) async fn find_unticked_topics(
    api: &ApiContext,
    workspace: &str,
    form: &v1::PublicForm,
    customer: &Customer,
    sign_up: &SignUp,
) -> Result<UntickedTopics, Status> {
    let gets_broadcasts = broadcast_objection(api, workspace, customer).is_none();
    if form.optional_topics.is_empty() || gets_broadcasts {
        return Ok(UntickedTopics::default());
    }

    let who = Subscriber::from_customer(customer);
    let mut choices = topics::fetch_choices(api, &CallContext::internal(), workspace, &who).await?;
    choices.retain(|choice| {
        let is_on_by_default = choice.subscribed && choice.state() == ConsentState::NotAsked;
        is_on_by_default
            && form.optional_topics.contains(&choice.topic)
            && !sign_up.topics.contains(&choice.topic)
    });
    let without_consent = Vec::from_iter(choices.into_iter().map(|choice| choice.topic));

    let gets_journeys = !is_unconfirmed(customer)
        && unsubscribed_at(customer).is_none()
        && topics::policy(api, workspace).require_consent != Some(RequiredConsent::All);
    let to_turn_off = if gets_journeys { Vec::new() } else { without_consent.clone() };
    Ok(UntickedTopics { without_consent, to_turn_off })
}

/// The answers that a change of topics stands for. An unticked topic was not refused.
pub(crate) fn answers_with_unticked(
    change: &v1::SetTopicsRequest,
    unticked: &[String],
) -> Vec<TopicAnswer> {
    let mut answers = topic_answers(&change.subscribe, &change.unsubscribe);
    answers.retain(|answer| !unticked.contains(&answer.topic));
    for topic in unticked {
        answers.push(TopicAnswer { topic: topic.clone(), state: ConsentState::NoConsent.into() });
    }
    answers
}
