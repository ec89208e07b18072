//! Keeps a person one customer, with the right address, when their ID or address changes in the
//! sending application.
//!
//! Every step is safe to repeat, and the result does not depend on the order in which events
//! arrive.

use super::deliver::HookIntake;
use super::opt_outs::IncomingAddress;
use futures::future::try_join_all;
use sojourn_engine::convert::linking::cause_to_proto;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_engine::erasure::RecordId;
use sojourn_engine::linking::route::{LinkFailure, Router};
use sojourn_formats::hook::{Event, Items, Person};
use sojourn_journey::customers::address::UNDATED;
use sojourn_journey::customers::contact::{EMAIL_CHANNEL, consent};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::feature::Feature;
use sojourn_journey::linking::{LinkCause, Settings};
use sojourn_node_journeys::linking::commands::resolve;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::router::merging_status;
use sojourn_proto::{stored, v1};
use tonic::Status;
use xxhash_rust::xxh3::xxh3_64;

/// Events whose customers are read at the same time.
const MAX_CONCURRENT_LOOKUPS: usize = 32;
/// The time of a copied address of unknown age. It replaces other such copies, but never a dated
/// address.
const UNDATED_ADDRESS_TIME: i64 = UNDATED.0 + 1;

/// The ID in the cause of a duplicate's merge, by which its late events are recognised.
fn duplicate_merge_cause_id(id: &Identifier) -> String {
    format!("duplicate-{:016x}", xxh3_64(id.to_string().as_bytes()))
}

fn has_link_from(customer: &Customer, cause: &str) -> bool {
    customer
        .links
        .linked
        .iter()
        .any(|link| matches!(&link.cause, LinkCause::Signal { id, .. } if id == cause))
}

/// A signal type without its last word, such as `zoho_crm.deal`.
fn record_type(kind: &str) -> &str {
    kind.rsplit_once('.').map_or(kind, |(record, _)| record)
}

fn address_of(signal: &v1::Signal) -> Option<Identifier> {
    let sent = signal.identifiers.iter().find(|one| one.name == EMAIL_CHANNEL)?;
    Identifier::new(EMAIL_CHANNEL, &sent.value).ok()
}

/// Applies `person` to one event.
struct PersonLinker<'a> {
    intake: &'a HookIntake,
    settings: &'a Settings,
    person: Person,
    event: &'a mut Event,
}

impl HookIntake {
    fn identity_settings(&self) -> Settings {
        let view = self.api.catalog.newest_view();
        view.identity(&self.hook.workspace).cloned().unwrap_or_default()
    }

    /// Makes the merges that a request's events imply, and dates their addresses. Returns the
    /// addresses that have come to belong to another ID, whose opt-out they must inherit.
    pub(super) async fn link_people(
        &self,
        items: &mut Items,
    ) -> Result<Vec<IncomingAddress>, Status> {
        if events_with_person(items).next().is_none() {
            return Ok(Vec::new());
        }
        let settings = self.identity_settings();
        let mut arrivals = Vec::new();
        let mut followers = Vec::new();
        for (index, item) in items.items.iter_mut().enumerate() {
            let event = item.event.as_mut().ok();
            if let Some(mut follower) =
                event.and_then(|event| PersonLinker::new(self, &settings, event))
            {
                arrivals.extend(follower.add_identifiers(index));
                arrivals.extend(follower.merge_ids(index).await?);
                followers.push(follower);
            }
        }
        for chunk in followers.chunks_mut(MAX_CONCURRENT_LOOKUPS) {
            let mut each = Vec::new();
            for follower in chunk {
                each.push(follower.link_address());
            }
            try_join_all(each).await?;
        }
        Ok(arrivals)
    }

    /// Follows an address again after its signal has met a conflict, which an event that arrived
    /// with it may have caused.
    pub(super) async fn relink_address(&self, mut event: Event) -> Result<(), Status> {
        let settings = self.identity_settings();
        let follower = PersonLinker::new(self, &settings, &mut event);
        match follower {
            Some(mut follower) => follower.link_address().await,
            None => Ok(()),
        }
    }
}

/// The events that have a `person`, with their positions.
pub(super) fn events_with_person(items: &Items) -> impl Iterator<Item = (usize, Event)> {
    items.items.iter().enumerate().filter_map(|(index, item)| {
        let event = item.event.as_ref().ok()?;
        event.person.is_some().then(|| (index, event.clone()))
    })
}

impl<'a> PersonLinker<'a> {
    fn new(intake: &'a HookIntake, settings: &'a Settings, event: &'a mut Event) -> Option<Self> {
        let person = event.person.clone()?;
        let is_available = intake.api.catalog.level().has(Feature::HookPeople);
        is_available.then_some(PersonLinker { intake, settings, person, event })
    }

    fn time(&self) -> i64 {
        self.event.signal.time.unwrap_or(self.intake.arrived_at)
    }

    async fn customer(&self, key: &Identifier) -> Result<Customer, Status> {
        let intake = self.intake;
        let call = CallContext::internal();
        let found = resolve(&intake.api, &call, &intake.hook.workspace, key).await?;
        Ok(found.unwrap_or_else(|| Customer::new(key.clone())))
    }

    /// Whether the event predates the erasure of one of its identifiers. A merge would then bring
    /// that person back.
    fn predates_erasure(&self) -> bool {
        let state = self.intake.api.catalog.state();
        let address = address_of(&self.event.signal);
        self.person.same.iter().chain(&self.person.duplicates).chain(&address).any(|id| {
            let record = RecordId::from_key(&self.intake.hook.workspace, id).to_string();
            state.erasures.of_record(&record).any(|erasure| erasure.at >= self.time())
        })
    }

    /// Merges two customers. The newest address wins, unless it is a duplicate's.
    async fn merge(&mut self, from: &Identifier, into: &Identifier) -> Result<(), Status> {
        if self.predates_erasure() || self.settings.is_junk(from) || self.settings.is_junk(into) {
            return Ok(());
        }

        let intake = self.intake;
        let signal = &self.event.signal;
        let is_duplicate = self.person.duplicates.contains(from);
        let cause = LinkCause::Signal {
            source: signal.source.clone(),
            id: if is_duplicate { duplicate_merge_cause_id(from) } else { signal.id.clone() },
            kind: signal.r#type.clone(),
        };
        let terms = stored::Freeze {
            cause: Some(cause_to_proto(&cause)),
            target: is_duplicate.then(|| identifier_to_proto(into)),
            occurred: signal.time,
            ..Default::default()
        };

        let until = CallContext::internal().until;
        let mut router = Router::new(&*intake.api.router, &intake.hook.workspace, until);
        match Box::pin(router.merge_with_freeze(self.settings, (from, into), &terms)).await {
            Ok(_) => {}
            Err(LinkFailure::Refused(why)) => {
                self.event.notes.push(format!("{from} was not merged: {why}"))
            }
            Err(LinkFailure::TimedOut) => return Err(merging_status()),
        }
        Ok(())
    }

    fn add_identifiers(&mut self, index: usize) -> Option<IncomingAddress> {
        let time = self.time();
        let person = &self.person;
        let signal = &mut self.event.signal;
        let address = person.email.as_ref().filter(|_| address_of(signal).is_none())?;
        signal.identifiers.push(identifier_to_proto(address));
        Some(IncomingAddress::new(index, &person.id, address.value.clone(), time))
    }

    async fn merge_ids(&mut self, index: usize) -> Result<Vec<IncomingAddress>, Status> {
        let Person { id, same, duplicates, .. } = self.person.clone();
        if !self.person.is_merge() {
            return Ok(Vec::new());
        }

        let mut pairs = Vec::from_iter(duplicates.iter().zip(std::iter::repeat(&same[0])));
        pairs.extend(same.iter().zip(&same[1..]));
        let is_linked = self.settings.is_linkable(&id);
        let mut addresses = Vec::new();

        for (from, into) in pairs {
            let theirs = self.customer(from).await?;
            let ours = self.customer(into).await?;
            let refusal = if is_linked {
                sojourn_journey::linking::unlink_conflict(&ours, &theirs)
            } else {
                Some(format!("the workspace does not link `{}`", id.name))
            };
            match &refusal {
                Some(why) => self.event.notes.push(format!("{from} was not merged: {why}")),
                None => self.merge(from, into).await?,
            }
            if refusal.is_none() || !is_linked {
                addresses.extend(consent::addresses(&theirs, EMAIL_CHANNEL));
                addresses.extend(consent::addresses(&ours, EMAIL_CHANNEL));
            }
        }

        addresses.dedup();
        if !is_linked {
            self.copy_addresses(&addresses);
        }
        // These inherit an opt-out but not a bounce, which concerns only one of them.
        Ok(addresses
            .into_iter()
            .map(|address| IncomingAddress::new(index, &id, address, i64::MAX))
            .collect())
    }

    /// Gives the event's customer the addresses of those who cannot be merged with them, so that an
    /// opt-out finds them.
    fn copy_addresses(&mut self, addresses: &[String]) {
        let signal = &mut self.event.signal;
        let Some(kept) = addresses.last().filter(|_| address_of(signal).is_none()) else {
            return;
        };
        let valid = addresses.iter().rev().flat_map(|one| Identifier::new(EMAIL_CHANNEL, one));
        signal.identifiers.extend(valid.map(|one| identifier_to_proto(&one)));
        signal.identifiers.truncate(sojourn_journey::limits::MAX_SIGNAL_IDENTIFIERS);
        signal.address_time = Some(UNDATED.0);
        // Without an attribute, a signal that nothing uses creates no record.
        if signal.attributes.is_empty() {
            signal.attributes = serde_json::json!({ EMAIL_CHANNEL: kept }).to_string().into();
        }
    }

    /// Joins the customers of the event's ID and address where the signal alone would leave one
    /// person split, and says from when the address counts.
    async fn link_address(&mut self) -> Result<(), Status> {
        let settings = self.settings;
        let id = self.person.id.clone();
        let address = address_of(&self.event.signal).filter(|one| settings.is_linkable(one));
        let is_personal = settings.is_linkable(&id) && !settings.shared.contains(&id.name);
        let Some(address) = address.filter(|_| is_personal) else {
            return Ok(());
        };

        let mut ours = self.customer(&id).await?;
        let is_duplicate = has_link_from(&ours, &duplicate_merge_cause_id(&id));
        let is_former_lead = self.person.is_lead
            && ours.owned_identifiers().any(|one| one.name == id.name && *one != id);
        let is_weaker = !settings.keeps_key(&id, &address);

        if !ours.owns(&address) {
            let theirs = self.customer(&address).await?;
            let has_moved =
                is_weaker && ours.owned_identifiers().any(|one| one.name == EMAIL_CHANNEL);
            // Colleagues can share an address, so it never joins two of the application's IDs.
            let mut rules = settings.clone();
            rules.names.retain(|name| *name != id.name);
            rules.names.insert(0, id.name.clone());
            let conflict = rules.conflict(&ours, &theirs, &[], &address);
            match conflict {
                Some(_) if is_weaker => return Ok(()),
                None if has_moved => self.merge(&address, &id).await?,
                _ => {}
            }
            // The ID is new to a customer who has already replaced this address.
            if conflict.is_none()
                && theirs
                    .address(EMAIL_CHANNEL)
                    .is_some_and(|now| !now.eq_ignore_ascii_case(&address.value))
            {
                ours = theirs;
            }
        }

        let signal = &self.event.signal;
        // A stronger application, such as a CRM, may have replaced the address that this one still
        // has.
        let is_outranked =
            is_weaker && !settings.keeps_key(&address, &ours.key) && signal.attributes.is_empty();
        let is_known = ours.identifiers.contains(&address) && !has_link_from(&ours, &signal.id);
        let time = if is_duplicate || (is_known && (is_outranked || is_former_lead)) {
            UNDATED.0
        } else if self.person.is_copy {
            self.copied_address_time(&ours, is_known).unwrap_or(UNDATED.0)
        } else {
            self.person.as_of.unwrap_or_else(|| self.time())
        };
        self.event.signal.address_time = Some(time);
        Ok(())
    }

    /// From when a copied address counts, or `None` if it only fills a gap. A change wins over a
    /// copy with the same time.
    fn copied_address_time(&self, customer: &Customer, is_known: bool) -> Option<i64> {
        let origin = self.address_origin(customer);
        match self.person.as_of {
            // The date orders this application's addresses, but it may not have heard of a change
            // made elsewhere.
            Some(time) if time > UNDATED.0 => (!is_known || origin.is_some()).then_some(time - 1),
            _ if is_known => None,
            Some(_) if origin != Some(record_type(&self.event.signal.r#type)) => None,
            Some(_) => Some(UNDATED_ADDRESS_TIME),
            None => Some(self.time().saturating_sub(1)),
        }
    }

    /// The type of record that supplied the customer's current address, if it came through this
    /// hook.
    fn address_origin<'c>(&self, customer: &'c Customer) -> Option<&'c str> {
        let current = Identifier::new(EMAIL_CHANNEL, &customer.address(EMAIL_CHANNEL)?).ok()?;
        let linked = if current == customer.key { &self.person.id } else { &current };
        let mut links = customer.links.linked.iter();
        match &links.find(|link| link.identifier == *linked)?.cause {
            LinkCause::Signal { source, kind, .. } if *source == self.event.signal.source => {
                Some(record_type(kind))
            }
            _ => None,
        }
    }
}
