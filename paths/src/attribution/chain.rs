//! A first-order Markov chain from the start, through the touches, to conversion or loss, with the
//! observed transition probabilities.

use super::Channel;

/// The results of solving the Markov chain.
pub(super) struct MarkovSolution {
    /// The probability that a path ends in a conversion.
    pub conversion: f64,
    /// Each channel's removal effect: the fraction of conversions lost if paths that reach the
    /// channel never convert.
    pub effects: Vec<f64>,
}

impl MarkovSolution {
    /// Solves the chain with its states in this `order` of the channels' numbers, which is also the
    /// order of `effects`.
    pub fn new(all: &[Channel], order: &[usize]) -> MarkovSolution {
        // The start state is numbered after the channels.
        let channels = order.len();
        let size = channels + 1;
        let mut steps = vec![vec![0.0; size]; size];
        let mut converts = vec![0.0; size];
        let mut leaves = vec![0.0; size];

        for (state, number) in order.iter().enumerate() {
            let channel = &all[*number];
            for (step, next) in steps[state].iter_mut().zip(order) {
                *step = channel.followed_by.get(*next).copied().unwrap_or_default();
            }
            converts[state] = channel.conversions;
            leaves[state] = steps[state].iter().sum::<f64>() + channel.conversions + channel.nulls;
            steps[channels][state] = channel.starts;
            leaves[channels] += channel.starts;
        }

        for from in 0..size {
            if leaves[from] > 0.0 {
                steps[from].iter_mut().for_each(|step| *step /= leaves[from]);
                converts[from] /= leaves[from];
            }
        }

        let visits = expected_visits(&steps);
        // The probability of eventually converting from a given state.
        let from = |place: usize| -> f64 {
            visits[place].iter().zip(&converts).map(|(visits, converts)| visits * converts).sum()
        };
        let conversion = from(channels);

        let effects = (0..channels)
            .map(|channel| {
                // Removing a channel loses P(reaching it) * P(converting from it). The first factor
                // is its expected visits from the start, divided by its expected visits from
                // itself.
                let gets_there = visits[channels][channel] / visits[channel][channel];
                if conversion > 0.0 { gets_there * from(channel) / conversion } else { 0.0 }
            })
            .collect();
        MarkovSolution { conversion, effects }
    }
}

/// Computes the fundamental matrix `(I - steps)^-1` by Gauss-Jordan elimination. It gives the
/// expected number of visits to each state from each state. The rows are weakly diagonally
/// dominant, so pivots stay positive and no rows need swapping.
fn expected_visits(steps: &[Vec<f64>]) -> Vec<Vec<f64>> {
    let size = steps.len();
    let mut rows: Vec<Vec<f64>> = steps
        .iter()
        .enumerate()
        .map(|(at, steps)| {
            let mut row: Vec<f64> = steps.iter().map(|step| -step).collect();
            row.resize(2 * size, 0.0);
            row[at] += 1.0;
            row[size + at] = 1.0;
            row
        })
        .collect();

    for at in 0..size {
        let mut pivot = std::mem::take(&mut rows[at]);
        let by = pivot[at];
        pivot.iter_mut().for_each(|value| *value /= by);
        for row in rows.iter_mut().filter(|row| !row.is_empty()) {
            let times = row[at];
            if times != 0.0 {
                for (value, pivot) in row.iter_mut().zip(&pivot) {
                    *value -= times * pivot;
                }
            }
        }
        rows[at] = pivot;
    }

    rows.into_iter().map(|row| row[size..].to_vec()).collect()
}
