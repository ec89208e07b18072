//! Lists the purchases behind a goal's figures, from the same log that they are added up from.

use crate::paths::{GoalSubject, Purchase, for_each_goal_case};
use sojourn_engine::catalog::JourneyView;
use sojourn_journey::reports::goal::GoalResult;
use sojourn_node_journeys::journeys::messages::reported_message;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_node_runtime::page_token::{self, PageToken as _};
use sojourn_paths::Log;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::Status;

const DEFAULT_PAGE_SIZE: usize = 100;
const MAX_PAGE_SIZE: usize = 1_000;

sojourn_node_runtime::page_token! {
    /// The position of the next conversion.
    struct ConversionsPageToken {
        time: u64,
        customer: u64,
        tie: u32,
    } joined by "."
}

/// A conversion's time, its customer's hash, and its number among those that share both.
type Position = (u64, u64, u32);

/// Collects one page of conversions, newest first.
pub(super) struct ConversionPage {
    request: v1::ListConversionsRequest,
    /// The report's row for each email, by the version that sent it and its place there.
    emails: BTreeMap<(u32, String), Option<v1::GoalEmail>>,
    journey: Arc<JourneyView>,
    start: Position,
    size: usize,
    /// The newest conversions from `start` on, including the first of the next page.
    found: BTreeMap<Position, v1::Conversion>,
    total: u64,
}

fn position_time(purchase: &Purchase<'_>) -> u64 {
    u64::try_from(purchase.time).unwrap_or_default()
}

impl ConversionPage {
    pub fn new(
        request: v1::ListConversionsRequest,
        journey: Arc<JourneyView>,
    ) -> Result<ConversionPage, Status> {
        if request.first_only && request.email.is_some() {
            return Err(invalid_field("first_only", "cannot be combined with `email`"));
        }
        let token = page_token::read::<ConversionsPageToken>(&request.page_token)?;
        let newest = (u64::MAX, u64::MAX, u32::MAX);
        let start = token.map_or(newest, |token| (token.time, token.customer, token.tie));
        let size = match request.page_size {
            0 => DEFAULT_PAGE_SIZE,
            size => (size as usize).min(MAX_PAGE_SIZE),
        };
        Ok(ConversionPage {
            request,
            emails: BTreeMap::new(),
            journey,
            start,
            size,
            found: BTreeMap::new(),
            total: 0,
        })
    }

    pub fn add_slice(&mut self, log: &Log) {
        // A customer's cases are adjacent, so ties need to be counted for only one at a time.
        let mut customer = None;
        let mut ties: BTreeMap<u64, u32> = BTreeMap::new();
        for_each_goal_case(log, |version, subject, purchases| {
            for purchase in self.select(version, subject, purchases) {
                if customer.replace(purchase.customer) != Some(purchase.customer) {
                    ties.clear();
                }
                let time = position_time(purchase);
                let tie = ties.entry(time).or_default();
                self.add((time, purchase.customer, *tie), purchase);
                *tie += 1;
            }
        });

        for_each_goal_case(log, |version, subject, purchases| {
            if let GoalSubject::Email(place) = subject {
                for purchase in purchases {
                    self.credit_email(version, place, purchase);
                }
            }
        });
    }

    /// The purchases of a case that count in the requested figure.
    fn select<'p, 'a>(
        &mut self,
        version: u32,
        subject: GoalSubject<'_>,
        purchases: &'p [Purchase<'a>],
    ) -> &'p [Purchase<'a>] {
        if ![0, version].contains(&self.request.version) {
            return &[];
        }
        match (subject, self.request.email.is_some()) {
            (GoalSubject::Execution(..), false) if !self.request.first_only => purchases,
            (GoalSubject::Execution(GoalResult::InTime, _), false) => {
                purchases.get(..1).unwrap_or_default()
            }
            (GoalSubject::Email(place), true) => {
                let email = self.reported_email(version, place);
                if email == self.request.email { purchases } else { &[] }
            }
            _ => &[],
        }
    }

    fn reported_email(&mut self, version: u32, place: &str) -> Option<v1::GoalEmail> {
        let find = || {
            let message = reported_message(&self.journey, self.request.version, version, place)?;
            Some(v1::GoalEmail { place: message.place, stage: message.stage, label: message.label })
        };
        self.emails.entry((version, place.to_owned())).or_insert_with(find).clone()
    }

    fn add(&mut self, position: Position, purchase: &Purchase<'_>) {
        if let Some(currency) = &self.request.currency
            && (purchase.amount.is_none() || purchase.currency != currency.as_str())
        {
            return;
        }

        self.total += 1;
        if position > self.start {
            return;
        }
        let (name, value) = purchase.customer_key;
        let conversion = v1::Conversion {
            customer: Some(v1::Identifier { name: name.to_owned(), value: value.to_owned() }),
            execution: purchase.execution.to_owned(),
            time: purchase.time,
            amount: purchase.amount,
            currency: purchase.currency.to_owned(),
            record: purchase.record.to_owned(),
            email: None,
        };
        self.found.insert(position, conversion);
        if self.found.len() > self.size + 1 {
            self.found.pop_first();
        }
    }

    /// Names the email in the purchase's conversion, if that is on the page. A customer's purchases
    /// at one time all count for the same email.
    fn credit_email(&mut self, version: u32, place: &str, purchase: &Purchase<'_>) {
        let time = position_time(purchase);
        let tied = (time, purchase.customer, 0)..=(time, purchase.customer, u32::MAX);
        if self.found.range(tied.clone()).next().is_none() {
            return;
        }
        let email = self.reported_email(version, place);
        for (_, conversion) in self.found.range_mut(tied) {
            conversion.email.clone_from(&email);
        }
    }

    pub fn into_response(mut self) -> v1::ListConversionsResponse {
        let next = if self.found.len() > self.size { self.found.pop_first() } else { None };
        let next =
            next.map(|((time, customer, tie), _)| ConversionsPageToken { time, customer, tie });
        v1::ListConversionsResponse {
            conversions: self.found.into_values().rev().collect(),
            next_page_token: next.encode(),
            total: self.total,
        }
    }
}
