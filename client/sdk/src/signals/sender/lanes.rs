//! FIFO queues (lanes) that keep each customer's signals in order. A signal joins one lane for each
//! identifier that it is ordered by, and may be sent once it is at the front of all of them. Every
//! lane is in submission order, so signals cannot deadlock.

use std::collections::{HashMap, VecDeque};

/// The sequence numbers of the waiting signals in each lane.
#[derive(Default)]
pub(super) struct Lanes(HashMap<u64, VecDeque<u64>>);

impl Lanes {
    /// Adds a signal at the back of its lanes, which must be distinct.
    pub fn join(&mut self, lanes: &[u64], number: u64) {
        for lane in lanes {
            self.0.entry(*lane).or_default().push_back(number);
        }
    }

    /// Whether no earlier signal is in any of the signal's lanes.
    pub fn is_first(&self, lanes: &[u64], number: u64) -> bool {
        lanes.iter().all(|lane| self.front(*lane) == Some(number))
    }

    /// The earliest signal in a lane.
    pub fn front(&self, lane: u64) -> Option<u64> {
        self.0.get(&lane)?.front().copied()
    }

    /// The signal directly behind signal `number` in each of its lanes.
    pub fn behind<'a>(&'a self, lanes: &'a [u64], number: u64) -> impl Iterator<Item = u64> + 'a {
        lanes.iter().filter_map(move |lane| {
            let queue = self.0.get(lane)?;
            queue.get(queue.partition_point(|n| *n <= number)).copied()
        })
    }

    /// Removes a signal from its lanes.
    pub fn leave(&mut self, lanes: &[u64], number: u64) {
        for lane in lanes {
            let Some(queue) = self.0.get_mut(lane) else {
                continue;
            };
            if let Ok(index) = queue.binary_search(&number) {
                queue.remove(index);
            }
            if queue.is_empty() {
                self.0.remove(lane);
            }
        }
    }

    #[cfg(test)]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signal_in_two_lanes_waits_for_both_and_holds_up_both() {
        let mut lanes = Lanes::default();
        let signals: [&[u64]; 4] = [&[1], &[2], &[1, 2], &[2]];
        for (number, of) in (0..).zip(signals) {
            lanes.join(of, number);
        }
        assert_eq!(lanes.behind(signals[0], 0).collect::<Vec<_>>(), [2]);
        for (done, ready) in [(0, vec![0, 1]), (1, vec![1]), (2, vec![2]), (3, vec![3])] {
            let first = (0..4).filter(|n| lanes.is_first(signals[*n as usize], *n));
            assert_eq!(first.collect::<Vec<u64>>(), ready);
            lanes.leave(signals[done], done as u64);
        }
        assert!(lanes.is_empty());
    }
}
