//! Scans a workspace for the records that carry an identifier. A scan can outlast a request, so its
//! progress is a token.

use super::export::lines;
use super::peer::{self, parse_record_id};
use super::service::PrivacyService;
use futures::future::try_join_all;
use sojourn_engine::convert::value::{identifier_from_proto, identifier_to_proto};
use sojourn_engine::erasure::addresses::Definitions;
use sojourn_engine::erasure::matcher::IdentifierSearch;
use sojourn_engine::owner::Shard;
use sojourn_engine::record_id::RecordId;
use sojourn_engine::shard::queries::read::{self, ReadError};
use sojourn_engine::shard::queries::read_links;
use sojourn_engine::shard::replica::tombstone;
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::Identifier;
use sojourn_node_journeys::executions::{read_error_status, run_blocking_read};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::page_token::{self, Hex, List, PageToken};
use sojourn_proto::cluster::{CarriersFound, FindCarriers, erasure_request::Step};
use sojourn_proto::v1::RecordMatch;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::Status;

/// A scan stops once this many records carry the identifier.
pub(super) const MAX_MATCHING_RECORDS: usize = 500;
/// The most records that are named for mentioning it.
const MAX_MENTIONS: usize = 20;
/// How many shards are scanned at once.
const MAX_CONCURRENT_SHARDS: usize = 8;
/// How long a shard's owner scans before it responds.
const SCAN_TIME_SLICE: Duration = Duration::from_millis(250);

sojourn_node_runtime::page_token! {
    /// Where the scan of a shard continues.
    struct ShardScanPosition {
        shard: u16,
        after: Option<Hex<16>>,
    } joined by "-"
}

sojourn_node_runtime::page_token! {
    /// An [`IdentifierScan`] between requests. Its records are examined again before they are used.
    struct ScanPageToken {
        subject: Hex<16>,
        pending: Option<List<ShardScanPosition, '.'>>,
        carriers: Option<List<String, '.'>>,
        mentions: Option<List<String, '.'>>,
    } joined by "_"
}

/// A scan of all shards.
pub(super) struct IdentifierScan<'a> {
    api: &'a PrivacyService,
    workspace: &'a str,
    identifier: &'a Identifier,
    pending: Vec<ShardScanPosition>,
    carriers: Vec<String>,
    mentions: Vec<String>,
}

fn list_or_empty<T>(list: Option<List<T, '.'>>) -> Vec<T> {
    list.map_or_else(Vec::new, |list| list.0)
}

impl<'a> IdentifierScan<'a> {
    /// Continues the scan of a token, or starts one if the token is empty.
    pub fn resume(
        api: &'a PrivacyService,
        workspace: &'a str,
        identifier: &'a Identifier,
        token: &str,
    ) -> Result<IdentifierScan<'a>, Status> {
        let subject = Hex(customer_hash(workspace, identifier));
        let (pending, carriers, mentions) =
            match page_token::read_matching(token, |t: &ScanPageToken| t.subject == subject)? {
                Some(token) => (
                    list_or_empty(token.pending),
                    list_or_empty(token.carriers),
                    list_or_empty(token.mentions),
                ),
                None => {
                    let shards = (0..api.shards.count())
                        .map(|shard| ShardScanPosition { shard, after: None });
                    (shards.collect(), Vec::new(), Vec::new())
                }
            };
        if carriers.len() > MAX_MATCHING_RECORDS || mentions.len() > MAX_MENTIONS {
            return Err(page_token::invalid_token_error());
        }
        Ok(IdentifierScan { api, workspace, identifier, pending, carriers, mentions })
    }

    pub fn into_token(self) -> String {
        let token = ScanPageToken {
            subject: Hex(customer_hash(self.workspace, self.identifier)),
            pending: Some(List(self.pending)),
            carriers: Some(List(self.carriers)),
            mentions: Some(List(self.mentions)),
        };
        token.encode()
    }

    /// Whether the scan stopped at its limit, so that there may be more records.
    pub fn is_full(&self) -> bool {
        self.carriers.len() >= MAX_MATCHING_RECORDS
    }

    fn is_done(&self) -> bool {
        self.pending.is_empty() || self.is_full()
    }

    /// Scans for half of the call's time, and returns whether the scan has finished.
    pub async fn advance(&mut self, call: &CallContext) -> Result<bool, Status> {
        let until = Instant::now() + call.time_left() / 2;
        while !self.is_done() {
            let due =
                self.pending.split_off(self.pending.len().saturating_sub(MAX_CONCURRENT_SHARDS));
            let mut asked = Vec::new();
            for position in &due {
                let request = FindCarriers {
                    scan: true,
                    after: position.after.map(|hash| hash.0),
                    ..self.request(position.shard)
                };
                asked.push(self.query_shard(call, request));
            }
            let answers = try_join_all(asked).await?;

            for (ShardScanPosition { shard, .. }, found) in due.into_iter().zip(answers) {
                self.pending.extend(
                    found.next.map(|hash| ShardScanPosition { shard, after: Some(Hex(hash)) }),
                );
                for record in found.carriers.into_iter().filter_map(|one| one.record) {
                    let id =
                        RecordId::from_stored_key(self.workspace, record.key.as_ref()).to_string();
                    match record.relation() {
                        RecordMatch::Mention => self.mentions.push(id),
                        _ => self.carriers.push(id),
                    }
                }
            }

            self.carriers.truncate(MAX_MATCHING_RECORDS);
            self.mentions.truncate(MAX_MENTIONS);
            if Instant::now() >= until {
                break;
            }
        }
        Ok(self.is_done())
    }

    /// The records that were found, as they are now, and the person's recent signals that created
    /// no record.
    pub async fn results(&self, call: &CallContext) -> Result<CarriersFound, Status> {
        let shards = &self.api.shards;
        let mut requests: Vec<_> = (0..shards.count()).map(|shard| self.request(shard)).collect();
        for id in self.carriers.iter().chain(&self.mentions) {
            requests[usize::from(shards.shard_of(parse_record_id(id)?.hash))]
                .records
                .push(id.clone());
        }
        let asked: Vec<_> =
            requests.into_iter().map(|request| self.query_shard(call, request)).collect();
        let mut all = CarriersFound::default();
        for found in try_join_all(asked).await? {
            all.carriers.extend(found.carriers);
            all.signals.extend(found.signals);
        }
        Ok(all)
    }

    /// The key of a record, if it still carries the identifier.
    pub async fn key_if_record_matches(
        &self,
        call: &CallContext,
        id: &str,
    ) -> Result<Option<Identifier>, Status> {
        let request = FindCarriers {
            records: vec![id.to_owned()],
            ..self.request(self.api.shards.shard_of(parse_record_id(id)?.hash))
        };
        let found = self.query_shard(call, request).await?.carriers.pop();
        Ok(found.and_then(|one| one.record?.key).map(identifier_from_proto))
    }

    fn request(&self, shard: u16) -> FindCarriers {
        FindCarriers {
            shard: shard.into(),
            identifier: Some(identifier_to_proto(self.identifier)),
            ..Default::default()
        }
    }

    async fn query_shard(
        &self,
        call: &CallContext,
        request: FindCarriers,
    ) -> Result<CarriersFound, Status> {
        let answer = peer::run_step(self.api, call, self.workspace, Step::Find(request)).await?;
        Ok(answer.carriers.unwrap_or_default())
    }
}

/// Answers a request on the shard's owner.
pub(super) async fn scan_on_owner(
    api: &PrivacyService,
    shard: Arc<Shard>,
    workspace: String,
    request: FindCarriers,
) -> Result<CarriersFound, Status> {
    let state = api.catalog.state();
    let view = api.catalog.newest_view();
    run_blocking_read(move || {
        let identifier = identifier_from_proto(request.identifier.unwrap_or_default());
        let definitions = Definitions { workspace: &workspace, state: &state, view: &view };
        let wanted = IdentifierSearch::new(definitions, &identifier);
        let found = if request.scan {
            scan_replica(
                &shard,
                &workspace,
                &wanted,
                request.after,
                Instant::now() + SCAN_TIME_SLICE,
            )
        } else {
            search_records_for_identifiers(&shard, &workspace, &wanted, &request.records)
        };
        found.map_err(|error| read_error_status(&error))
    })
    .await
}

/// Scans one replica, including its evicted records. Blocks.
pub(super) fn scan_replica(
    shard: &Shard,
    workspace: &str,
    wanted: &IdentifierSearch<'_>,
    after: Option<u64>,
    until: Instant,
) -> Result<CarriersFound, ReadError> {
    let mut carriers = Vec::new();
    let mut mentions = Vec::new();
    let is_late = || Instant::now() >= until;
    let next = read_links::for_each_record(shard, workspace, after, is_late, |hash, record| {
        if let Some(found) = wanted.examine_record(shard, hash, record)? {
            match found.record.as_ref().map(|record| record.relation()) {
                Some(RecordMatch::Mention) if mentions.len() >= MAX_MENTIONS => {}
                Some(RecordMatch::Mention) => mentions.push(found),
                _ => carriers.push(found),
            }
        }
        Ok(match carriers.len() {
            MAX_MATCHING_RECORDS.. => ControlFlow::Break(()),
            _ => ControlFlow::Continue(()),
        })
    })?;
    carriers.extend(mentions);
    Ok(CarriersFound { carriers, next, signals: Vec::new() })
}

fn search_records_for_identifiers(
    shard: &Shard,
    workspace: &str,
    wanted: &IdentifierSearch<'_>,
    records: &[String],
) -> Result<CarriersFound, ReadError> {
    let mut found = CarriersFound::default();
    for id in records.iter().filter_map(|id| RecordId::parse(id)) {
        let (bucket, _) = read::bucket(shard, id.hash)?;
        if let Some(record) = tombstone::find(&bucket, id).filter(|r| r.workspace == workspace) {
            found.carriers.extend(wanted.examine_record(shard, id.hash, record)?);
        }
    }
    for sampled in shard.context.no_match_sample() {
        if !sampled.is_recorded
            && sampled.workspace == workspace
            && wanted.is_sender_of(&sampled.signal)
        {
            found.signals.push(lines::signal_line(sampled.at, &sampled.signal));
        }
    }
    Ok(found)
}
