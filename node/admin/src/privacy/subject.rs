//! Chooses the records that an export or erasure covers. A record that may be someone else's is
//! named, but is covered only on request.

use super::records::{self, InspectedRecords};
use super::scan::{IdentifierScan, MAX_MATCHING_RECORDS};
use super::service::PrivacyService;
use sojourn_engine::catalog::address::is_hashed;
use sojourn_engine::convert::value::{identifier_from_proto, identifier_to_proto};
use sojourn_engine::erasure::hook_events::searchable_events;
use sojourn_engine::erasure::matcher::{
    HouseholdMember, MatchStrength, PersonMatcher, PersonalDetails, address_of, differs_from,
};
use sojourn_engine::record_id::RecordId;
use sojourn_journey::data::signal::Identifier;
use sojourn_node_journeys::executions::run_blocking_read;
use sojourn_node_journeys::linking::customer_or_empty;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::{parse_identifier, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::cluster::{CarrierIdentity, CarriersFound};
use sojourn_proto::stored::Erasure;
use sojourn_proto::v1::{self, FoundRecord, RecordMatch, RecordScope};
use std::collections::{BTreeMap, BTreeSet};
use tonic::{Code, Status};

/// An address that more customers have is likely to be a placeholder.
const MAX_CUSTOMERS_PER_ADDRESS: usize = 50;
/// How many records an error message names.
const MAX_RECORDS_IN_ERROR: usize = 10;

/// The person that a request is about.
pub(super) struct DataSubject<'a> {
    pub api: &'a PrivacyService,
    pub workspace: &'a str,
    pub identifier: Identifier,
    pub scope: RecordScope,
}

/// The records that a request concerns.
#[derive(Default)]
pub(super) struct RecordSelection {
    /// One for each customer, the closest match first.
    pub records: Vec<FoundRecord>,
    /// The ID of one record of each covered customer.
    pub covered: Vec<String>,
    /// Export lines for the recent signals that created no record.
    pub signals: Vec<String>,
    /// Whether the search left part of the workspace unread.
    pub is_partial: bool,
    /// The record IDs of each customer who is left out as a separate person.
    pub separate: Vec<Vec<String>>,
    /// Whether people who are not covered seem to have the identifier too.
    pub is_shared: bool,
    /// The keys of those people.
    others: Vec<Identifier>,
    /// Whether no record is covered, but a hook has an event about the person.
    has_only_events: bool,
}

struct Candidate {
    id: String,
    record: FoundRecord,
    since: i64,
    details: PersonalDetails,
}

impl<'a> DataSubject<'a> {
    /// Validates the fields of a request.
    pub fn new(
        api: &'a PrivacyService,
        space: &'a str,
        customer: Option<v1::Identifier>,
        scope: i32,
    ) -> Result<DataSubject<'a>, Status> {
        Ok(DataSubject {
            api,
            workspace: validate_workspace(space)?,
            identifier: parse_identifier("customer", customer)?,
            scope: RecordScope::try_from(scope)
                .map_err(|_| errors::invalid_field("scope", "expected a known scope"))?,
        })
    }

    /// The ID of the record that has the identifier as its key, which may not exist.
    pub fn id(&self) -> String {
        RecordId::from_key(self.workspace, &self.identifier).to_string()
    }

    pub fn scan(&self, token: &str) -> Result<IdentifierScan<'_>, Status> {
        IdentifierScan::resume(self.api, self.workspace, &self.identifier, token)
    }

    /// Continues a scan, and chooses among its records once it has finished.
    pub async fn search(
        &self,
        call: &CallContext,
        scan: &mut IdentifierScan<'_>,
    ) -> Result<Option<RecordSelection>, Status> {
        if self.scope == RecordScope::KeyOnly {
            return self.select(call, CarriersFound::default(), false).await.map(Some);
        }
        if !scan.advance(call).await? {
            return Ok(None);
        }
        self.select(call, scan.results(call).await?, scan.is_full()).await.map(Some)
    }

    /// The selection when a search has failed: only the customer whom the identifier leads to.
    pub async fn select_without_search(
        &self,
        call: &CallContext,
    ) -> Result<RecordSelection, Status> {
        self.select(call, CarriersFound::default(), true).await
    }

    async fn select(
        &self,
        call: &CallContext,
        found: CarriersFound,
        is_partial: bool,
    ) -> Result<RecordSelection, Status> {
        let mut candidates = Vec::from_iter(self.find_by_key(call).await?);
        let mut identities = BTreeMap::new();
        let mut ids = BTreeMap::<String, Vec<String>>::new();
        for carrier in found.carriers {
            let mut record = carrier.record.unwrap_or_default();
            let key = identifier_from_proto(record.key.clone().unwrap_or_default());
            if carrier.is_pointer {
                record.key = Some(self.resolve_pointer(call, &key).await?);
            } else {
                identities.insert(record_label(&record), carrier.identity.unwrap_or_default());
            }
            let id = RecordId::from_key(self.workspace, &key).to_string();
            ids.entry(record_label(&record)).or_default().push(id.clone());
            candidates.push(Candidate {
                id,
                record,
                since: carrier.since,
                details: if carrier.is_pointer {
                    PersonalDetails::default()
                } else {
                    PersonalDetails::from_wire(&carrier.details)
                },
            });
        }

        let differences = evidence_of_different_people(&candidates);
        candidates.sort_by_cached_key(|one| (one.record.relation, record_label(&one.record)));
        let mut seen = BTreeSet::new();
        candidates.retain(|one| seen.insert(record_label(&one.record)));
        let doubt = self.shared_identifier_reason(&candidates, is_partial).or(differences);

        let erased_at = self
            .api
            .catalog
            .state()
            .erasures
            .find_by_record(&self.id())
            .next()
            .map(|earlier| earlier.at);
        let erased_holders = self.latest_erasures_of_address();
        let holder_erased_at = erased_holders.iter().map(|erasure| erasure.at).max();
        let separate = find_separate_people(&candidates, &identities, &erased_holders);
        let named = candidates
            .iter()
            .find(|one| one.record.relation() == RecordMatch::Key)
            .and_then(|one| identities.get(&record_label(&one.record)));
        let is_rival = |record: &FoundRecord| {
            named
                .zip(identities.get(&record_label(record)))
                .is_some_and(|(named, own)| own.apart.iter().any(|key| named.owned.contains(key)))
        };

        let mut selection =
            RecordSelection { signals: found.signals, is_partial, ..RecordSelection::default() };
        if (doubt.is_some() || !separate.is_empty()) && self.scope != RecordScope::All {
            selection.is_shared = true;
            selection.signals.clear();
        }

        for Candidate { id, mut record, since, details } in candidates {
            // Repeating an erasure must not take the other person who has the address.
            // After an erasure by key, nothing remains to compare their details with.
            let was_left = erased_at.is_some_and(|at| since < at)
                || (details.is_distinctive() && holder_erased_at.is_some_and(|at| since < at));
            let doubt = doubt.as_deref().or(was_left.then_some("an earlier erasure left it"));
            let apart = separate.get(&id).map(String::as_str);
            if doubt.is_none() && apart.is_some() && self.scope != RecordScope::All {
                selection.separate.extend(ids.remove(&record_label(&record)));
            }

            let has_it_too = record.relation() == RecordMatch::Own || is_rival(&record);
            if record.relation() == RecordMatch::Own
                && let Some(doubt) = doubt.or(apart)
            {
                record.set_relation(RecordMatch::Possible);
                record.why = format!("{}, but {doubt}", record.why);
            }
            record.covered = is_certain_match(&record)
                || (record.relation() == RecordMatch::Possible && self.scope == RecordScope::All);
            if has_it_too && !record.covered {
                selection.is_shared = true;
                selection.others.extend(record.key.clone().map(identifier_from_proto));
            }
            selection.covered.extend(record.covered.then_some(id));
            selection.records.push(record);
        }

        selection.has_only_events = selection.covered.is_empty() && self.has_hook_events().await?;
        Ok(selection)
    }

    fn person_matcher(&self) -> PersonMatcher {
        let mut person = PersonMatcher::new(self.workspace);
        person.add_identifier(&self.identifier);
        person
    }

    async fn has_hook_events(&self) -> Result<bool, Status> {
        let state = self.api.catalog.state();
        let person = self.person_matcher();
        let workspace = self.workspace.to_owned();
        run_blocking_read(move || {
            let mut events = searchable_events(&state.hook_data, &workspace);
            Ok(events
                .any(|kept| kept.match_strength(&person).is_some_and(MatchStrength::is_certain)))
        })
        .await
    }

    /// The latest erasures of customers who had this address.
    fn latest_erasures_of_address(&self) -> Vec<Erasure> {
        let Some(address) = address_of(&self.identifier) else {
            return Vec::new();
        };
        let state = self.api.catalog.state();
        let hashes = records::address_hashes(&state, self.workspace, &address);
        hashes
            .iter()
            .flat_map(|hash| state.erasures.find_by_address(hash).take(MAX_CUSTOMERS_PER_ADDRESS))
            .collect()
    }

    /// The customer whose key the identifier is, or with whom it is linked.
    async fn find_by_key(&self, call: &CallContext) -> Result<Option<Candidate>, Status> {
        let record = records::inspect(self.api, call, self.workspace, self.id()).await?;
        if !record.exists {
            return Ok(None);
        }
        let key = if record.pointer.is_empty() {
            identifier_to_proto(&self.identifier)
        } else {
            self.resolve_pointer(call, &self.identifier).await?
        };
        let record = FoundRecord {
            key: Some(key),
            relation: RecordMatch::Key.into(),
            why: format!("identifier {}", self.identifier.name),
            covered: true,
        };
        Ok(Some(Candidate { id: self.id(), record, since: 0, details: PersonalDetails::default() }))
    }

    async fn resolve_pointer(
        &self,
        call: &CallContext,
        pointer: &Identifier,
    ) -> Result<v1::Identifier, Status> {
        let customer = customer_or_empty(self.api, call, self.workspace, pointer).await?;
        Ok(identifier_to_proto(&customer.key))
    }

    /// Why the number of customers suggests that the identifier is not one person's.
    fn shared_identifier_reason(
        &self,
        candidates: &[Candidate],
        is_partial: bool,
    ) -> Option<String> {
        // Any other identifier may name a company or a device.
        let most = address_of(&self.identifier).map_or(1, |_| MAX_CUSTOMERS_PER_ADDRESS);
        let count = candidates.iter().filter(|one| is_certain_match(&one.record)).count();
        (count > most || is_partial).then(|| "several people may share it".to_owned())
    }

    /// Inspects the covered records, those linked with them, and the identifier's own.
    pub async fn inspect(
        &self,
        call: &CallContext,
        selection: &RecordSelection,
    ) -> Result<InspectedRecords, Status> {
        let start = [selection.covered.as_slice(), &[self.id()]].concat();
        let mut found =
            records::inspect_with_linked(self.api, call, self.workspace, &start, i64::MAX).await?;
        let mut person = self.person_matcher();
        selection.others.iter().for_each(|key| person.add_other_persons_key(key));
        let own = found.entry(self.id()).or_default();
        own.readable.extend(address_of(&self.identifier));
        own.terms.extend(person.terms());
        Ok(found)
    }

    /// Whether there is anything to export or erase.
    ///
    /// # Errors
    /// The only records that carry the identifier may be someone else's.
    pub fn is_known(&self, selection: &RecordSelection) -> Result<bool, Status> {
        if selection.covered.is_empty() && selection.unselected_customer_count() > 0 {
            let text = format!(
                "the records that carry {} may be other people's: {}; name the right ones by their keys, or use --all if \
                 they are all this person's",
                self.identifier,
                selection.describe_records(RecordMatch::Possible),
            );
            return Err(with_reason(Code::FailedPrecondition, "ambiguous", text));
        }
        let is_listed = address_of(&self.identifier).is_some_and(|address| {
            let entries = self.api.catalog.state().suppressions_of(self.workspace, &address);
            entries.iter().any(|entry| !is_hashed(&entry.address))
        });
        // A hook remembers the customer of an order even if no journey has stored them.
        let id = RecordId::from_key(self.workspace, &self.identifier);
        let state = self.api.catalog.state();
        Ok(is_listed
            || selection.has_only_events
            || !selection.covered.is_empty()
            || !selection.signals.is_empty()
            || state.hook_data.has_customer(self.workspace, id))
    }

    /// Says that nobody has the identifier.
    pub fn not_found_message(&self, selection: &RecordSelection) -> String {
        let text =
            format!("no customer {} exists in workspace {}", self.identifier, self.workspace);
        match selection.describe_records(RecordMatch::Mention).as_str() {
            "" => text,
            names => format!("{text}, although other customers mention it: {names}"),
        }
    }
}

impl RecordSelection {
    /// How many customers carry the identifier but are not covered.
    pub fn unselected_customer_count(&self) -> usize {
        self.records
            .iter()
            .filter(|one| one.relation() == RecordMatch::Possible)
            .filter(|one| !one.covered)
            .count()
    }

    pub fn notes(&self) -> Vec<String> {
        Vec::from_iter(self.is_partial.then(|| {
            format!(
                "The search did not finish, so other records may carry this identifier. A search stops at {MAX_MATCHING_RECORDS} \
                 records."
            )
        }))
    }

    fn describe_records(&self, relation: RecordMatch) -> String {
        let mut all = self.records.iter().filter(|one| one.relation() == relation);
        let first: Vec<String> = all
            .by_ref()
            .take(MAX_RECORDS_IN_ERROR)
            .map(|one| format!("{} ({})", record_label(one), one.why))
            .collect();
        let more = all.next().map_or("", |_| " and more");
        format!("{}{more}", first.join(", "))
    }
}

fn is_certain_match(record: &FoundRecord) -> bool {
    matches!(record.relation(), RecordMatch::Key | RecordMatch::Own)
}

pub(super) fn record_label(record: &FoundRecord) -> String {
    let key = record.key.clone().unwrap_or_default();
    format!("{}={}", key.name, key.value)
}

/// The candidates who have the identifier as their own but are separate people, with the reason, by
/// record ID.
fn find_separate_people(
    candidates: &[Candidate],
    identities: &BTreeMap<String, CarrierIdentity>,
    erased_holders: &[Erasure],
) -> BTreeMap<String, String> {
    let unknown = CarrierIdentity::default();
    let certain = candidates.iter().filter(|one| is_certain_match(&one.record));
    // With more customers than this, all of them are in doubt anyway.
    let each = certain.take(MAX_CUSTOMERS_PER_ADDRESS).filter_map(|one| {
        let member = HouseholdMember {
            key: one.record.key.as_ref()?,
            is_named: one.record.relation() == RecordMatch::Key,
            identity: identities.get(&record_label(&one.record)).unwrap_or(&unknown),
        };
        Some((one, member))
    });
    let (certain, members): (Vec<_>, Vec<_>) = each.unzip();

    let reasons = certain.iter().zip(&members).filter(|(_, member)| !member.is_named).filter_map(
        |(one, member)| {
            let has_lost_one =
                erased_holders.iter().filter(|erasure| one.since < erasure.at).any(|erasure| {
                    if erasure.terms.is_empty() {
                        // The kind of key is unknown, so spare the member if the request has
                        // another record to cover.
                        member.is_person() && members.iter().any(|other| other.is_named)
                    } else {
                        differs_from(member.identity, &PersonMatcher::from_erasure(erasure))
                    }
                });
            Some((one.id.clone(), member.different_person_reason(&members, has_lost_one)?))
        },
    );
    reasons.collect()
}

/// A detail that suggests that the customers who have the identifier are not one person.
fn evidence_of_different_people(candidates: &[Candidate]) -> Option<String> {
    let certain = || candidates.iter().filter(|one| is_certain_match(&one.record));
    let kind = certain()
        .find_map(|one| certain().find_map(|other| one.details.conflicting_kind(&other.details)))?;
    Some(format!("the records differ in {kind}"))
}

/// Handles `Privacy.ListRecords`.
pub(super) async fn list_records(
    api: &PrivacyService,
    call: &CallContext,
    request: &v1::ListRecordsRequest,
) -> Result<v1::ListRecordsResponse, Status> {
    // The request may have been forwarded to this node, but its calls to the shards start here.
    let call = &CallContext { forwarded: false, ..*call };
    let subject =
        DataSubject::new(api, &request.workspace, request.customer.clone(), request.scope)?;
    let mut scan = subject.scan(&request.page_token)?;
    let mut response = v1::ListRecordsResponse::default();
    match subject.search(call, &mut scan).await? {
        None => response.next_page_token = scan.into_token(),
        Some(selection) => {
            response.search_token = scan.into_token();
            response.notes = selection.notes();
            response.records = selection.records;
        }
    }
    Ok(response)
}
