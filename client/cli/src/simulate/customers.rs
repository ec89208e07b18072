//! Runs the simulation one customer at a time. Customers are independent, so the result is the same
//! as running them together, and only one needs to be in memory. The exception is an entry cap:
//! rows are then not grouped, and all count as one customer here.

use super::convert_and_validate;
use super::types::UnusedTypeTracker;
use crate::signal::fates::{FailedRow, Summary};
use prost::Message as _;
use sojourn_formats::{RowError, SpooledRow};
use sojourn_journey::data::time::Time;
use sojourn_journey::testing::simulate::Simulation;
use sojourn_sdk::Signal;
use sojourn_sdk::internal::strongest;
use std::collections::{BTreeMap, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher as _};

pub(super) struct CustomerSimulator<'a> {
    simulation: Simulation<'a>,
    /// The simulation's end time, which all customers share.
    end: Option<Time>,
    /// The customer being simulated.
    customer: u64,
    /// Content hashes of this customer's signals, by source and ID.
    contents: HashMap<u64, u64>,
    counted: SimulationTotals,
}

/// The totals that the simulation's watcher does not collect.
pub(super) struct SimulationTotals {
    pub types: UnusedTypeTracker,
    pub summary: Summary,
    pub actions: usize,
    pub problems: Vec<String>,
    /// The number of members of each audience at the end.
    pub members: BTreeMap<String, u64>,
}

fn hash(of: impl Hash) -> u64 {
    let mut hash = DefaultHasher::new();
    of.hash(&mut hash);
    hash.finish()
}

fn content_hash(signal: &Signal) -> u64 {
    let mut untraced = signal.wire.clone();
    untraced.traceparent.clear();
    hash(untraced.encode_to_vec())
}

impl<'a> CustomerSimulator<'a> {
    pub fn new(
        simulation: Simulation<'a>,
        types: UnusedTypeTracker,
        end: Option<Time>,
    ) -> CustomerSimulator<'a> {
        CustomerSimulator {
            simulation,
            end,
            customer: 0,
            contents: HashMap::new(),
            counted: SimulationTotals {
                types,
                summary: Summary::default(),
                actions: 0,
                problems: Vec::new(),
                members: BTreeMap::new(),
            },
        }
    }

    /// Processes a row. Each customer's rows must be consecutive.
    pub fn process_row(&mut self, next: SpooledRow) {
        if next.customer != self.customer {
            self.finish_customer();
            self.customer = next.customer;
        }

        let row = next.row;
        let signal = row.signal.and_then(|signal| {
            let converted = convert_and_validate(&signal)?;
            self.simulation
                .key_for(&converted.identifiers)
                .map_err(|message| RowError { column: "identifiers".to_owned(), message })?;
            Ok((converted, signal))
        });
        let (converted, signal) = match signal {
            Ok(signal) => signal,
            Err(error) => {
                return self.counted.summary.count_failure(FailedRow {
                    row: row.number,
                    line: row.line,
                    column: error.column,
                    message: error.message,
                });
            }
        };

        self.counted.types.record(&converted.kind);
        if let Some(clock) = next.clock {
            self.simulation.advance(Time(clock));
        }
        let outcome = self.simulation.signal(&converted);

        let first = strongest(outcome.parts.iter().map(|p| p.fate.word())).unwrap_or("no_match");
        let id = hash((converted.identifiers.first(), &converted.source, &converted.id));
        let content = content_hash(&signal);
        if !outcome.duplicate {
            self.counted.summary.count_receipt(first, first);
            self.contents.insert(id, content);
            return;
        }
        self.counted.summary.count_receipt("duplicate", first);
        if self.contents.get(&id) != Some(&content) {
            self.counted.summary.count_conflicting_duplicate();
        }
    }

    /// Finishes the last customer and returns the totals.
    pub fn into_totals(mut self) -> SimulationTotals {
        self.finish_customer();
        self.counted
    }

    /// Advances the current customer's clock to the end time.
    fn finish_customer(&mut self) {
        if let Some(end) = self.end {
            self.simulation.advance(end);
        }
        self.counted.actions += self.simulation.actions().len();
        self.counted.problems.extend_from_slice(self.simulation.problems());
        for (audience, count) in self.simulation.member_counts() {
            *self.counted.members.entry(audience).or_default() += count;
        }
        self.simulation.restart();
        self.contents.clear();
    }
}
