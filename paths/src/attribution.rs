//! Attributes conversions to channels, using fixed rules and a Markov chain.

mod chain;

use crate::log::{END, START};
use crate::report::key;
use crate::report::types::{AttributedValue, Attribution, Credits, Markov};
use chain::MarkovSolution;
use serde::Serializer;
use serde_json::Value;
use std::collections::{BTreeMap, HashMap};

/// The maximum number of channels. Solving the Markov chain takes cubic time in this number.
pub const MAX_CHANNELS: usize = 1_000;

/// Paths of touches, and how often each ended with a conversion or without one.
#[derive(Default)]
pub struct TouchPaths {
    numbers: HashMap<String, usize>,
    channels: Vec<String>,
    paths: Vec<Path>,
    with_value: bool,
}

struct Path {
    touches: Vec<usize>,
    conversions: f64,
    nulls: f64,
    /// The total value of the conversions.
    value: f64,
}

/// Why a path was rejected.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum PathError {
    #[error("the path is empty, expected channels such as mail > ads > shop")]
    Empty,
    /// A touch is missing between two others.
    #[error("the path {0:?} has an empty channel")]
    Blank(String),
    /// A channel is named `__START__` or `__END__`.
    #[error("the channel {0:?} has a reserved name; rename it in the file")]
    Reserved(String),
    #[error("there are more than {MAX_CHANNELS} channels; combine some of them")]
    TooMany,
    /// A count is negative or not finite.
    #[error("{0} is not a valid number of paths")]
    Count(f64),
}

impl TouchPaths {
    /// With `with_value`, the report also attributes the value of the conversions.
    pub fn new(with_value: bool) -> TouchPaths {
        TouchPaths { with_value, ..TouchPaths::default() }
    }

    /// Adds a path such as `mail > ads > shop`. `value` is the total value of its conversions.
    ///
    /// # Errors
    /// When it names no channel, or a count is negative.
    pub fn add(
        &mut self,
        path: &str,
        conversions: f64,
        nulls: f64,
        value: f64,
    ) -> Result<(), PathError> {
        for count in [conversions, nulls] {
            if !count.is_finite() || count < 0.0 {
                return Err(PathError::Count(count));
            }
        }
        if path.trim().is_empty() {
            return Err(PathError::Empty);
        }
        let names = path.split('>').map(str::trim);
        for name in names.clone() {
            if name.is_empty() {
                return Err(PathError::Blank(path.to_owned()));
            }
            if name == START || name == END {
                return Err(PathError::Reserved(name.to_owned()));
            }
        }
        self.add_touches(names, conversions, nulls, value)
    }

    /// Adds a path that has at least one touch.
    pub(crate) fn add_touches<'a>(
        &mut self,
        names: impl Iterator<Item = &'a str>,
        conversions: f64,
        nulls: f64,
        value: f64,
    ) -> Result<(), PathError> {
        let mut touches = Vec::new();
        for name in names {
            touches.push(match self.numbers.get(name) {
                Some(number) => *number,
                None if self.channels.len() == MAX_CHANNELS => return Err(PathError::TooMany),
                None => {
                    self.numbers.insert(name.to_owned(), self.channels.len());
                    self.channels.push(name.to_owned());
                    self.channels.len() - 1
                }
            });
        }
        self.paths.push(Path { touches, conversions, nulls, value });
        Ok(())
    }

    /// How many paths there are.
    pub fn len(&self) -> usize {
        self.paths.len()
    }

    pub fn is_empty(&self) -> bool {
        self.paths.is_empty()
    }

    /// The result of [`TouchPaths::attribute`] as JSON.
    pub fn report(&self) -> Value {
        key::ATTRIBUTION.to_json(&self.attribute())
    }

    /// Attributes the conversions and their value to the channels, by each model.
    pub fn attribute(&self) -> Attribution {
        let conversions: f64 = self.paths.iter().map(|path| path.conversions).sum();
        let nulls: f64 = self.paths.iter().map(|path| path.nulls).sum();
        let chain = MarkovSolution::new(&self.paths, self.channels.len());
        let mut channels = self.channels.clone();
        channels.sort_unstable();
        Attribution {
            paths: self.paths.len() as u64,
            cases: None,
            conversions,
            nulls,
            channels,
            models: self.credits_by_model(&chain, |path| path.conversions),
            markov: Markov {
                p_conversion: round_to_six_decimals(chain.conversion),
                removal_effect: self.by_channel_name(&chain.effects),
            },
            unattributed: None,
            value: self.with_value.then(|| AttributedValue {
                total: round_to_six_decimals(self.paths.iter().map(|path| path.value).sum()),
                models: self.credits_by_model(&chain, |path| path.value),
                unattributed: None,
            }),
        }
    }

    /// Distributes each path's `amount`, such as its conversions or their value, among the channels
    /// under every model.
    fn credits_by_model(&self, chain: &MarkovSolution, amount: fn(&Path) -> f64) -> Credits {
        let mut models = Credits::new();
        for (name, weights) in MODELS {
            let mut shares = vec![0.0; self.channels.len()];
            for path in self.paths.iter().filter(|path| amount(path) != 0.0) {
                let weights = weights(&path.touches);
                let sum: f64 = weights.iter().sum();
                for (touch, weight) in path.touches.iter().zip(weights) {
                    shares[*touch] += amount(path) * weight / sum;
                }
            }
            models.insert(name.to_owned(), self.by_channel_name(&shares));
        }
        let total: f64 = self.paths.iter().map(amount).sum();
        let effects: f64 = chain.effects.iter().sum();
        let part = |effect: &f64| if effects > 0.0 { total * effect / effects } else { 0.0 };
        let parts: Vec<f64> = chain.effects.iter().map(part).collect();
        models.insert(MARKOV_MODEL.to_owned(), self.by_channel_name(&parts));
        models
    }

    /// Maps each channel's name to its rounded entry in `values`.
    fn by_channel_name(&self, values: &[f64]) -> BTreeMap<String, f64> {
        self.channels
            .iter()
            .zip(values)
            .map(|(name, value)| (name.clone(), round_to_six_decimals(*value)))
            .collect()
    }
}

const MARKOV_MODEL: &str = "markov_order1";

/// Looks up a model's weight function. The Markov model has no per-path weights, so it falls back
/// to the linear model's.
pub(crate) fn weight_function(name: &str) -> Option<WeightFn> {
    let name = if name == MARKOV_MODEL { "linear" } else { name };
    MODELS.iter().find_map(|(model, weights)| (*model == name).then_some(*weights))
}

/// Computes the relative weight of each touch in a path.
type WeightFn = fn(&[usize]) -> Vec<f64>;

const MODELS: [(&str, WeightFn); 6] = [
    ("first_touch", |path| single_touch_weights(path.len(), 0)),
    ("last_touch", |path| single_touch_weights(path.len(), path.len() - 1)),
    ("linear", |path| vec![1.0; path.len()]),
    ("position_40_20_40", |path| match path.len() {
        0..=2 => vec![1.0; path.len()],
        length => {
            let mut weights = vec![0.2 / (length - 2) as f64; length];
            weights[0] = 0.4;
            weights[length - 1] = 0.4;
            weights
        }
    }),
    ("decay_half_per_step", |path| {
        // In a very long path, the earliest weights harmlessly underflow to 0.
        (0..path.len()).rev().map(|to_end| 0.5_f64.powf(to_end as f64)).collect()
    }),
    // Equal credit for each distinct channel. This is the exact Shapley value if a set of channels
    // is worth the conversions of the paths that use only those channels.
    ("shapley", |path| {
        let mut known = std::collections::HashSet::new();
        path.iter().map(|touch| known.insert(*touch)).map(|new| f64::from(u8::from(new))).collect()
    }),
];

fn single_touch_weights(length: usize, at: usize) -> Vec<f64> {
    let mut weights = vec![0.0; length];
    weights[at] = 1.0;
    weights
}

/// Rounds to six decimals.
fn round_to_six_decimals(value: f64) -> f64 {
    // Adding zero turns -0 into 0.
    format!("{value:.6}").parse().unwrap_or(value) + 0.0
}

/// Writes a sum of counts as an integer if it is whole. A table of paths may have fractional
/// counts.
pub(crate) fn serialize_count<S: Serializer>(count: &f64, to: S) -> Result<S::Ok, S::Error> {
    if count.fract() == 0.0 && *count < 2_f64.powi(53) {
        to.serialize_u64(*count as u64)
    } else {
        to.serialize_f64(round_to_six_decimals(*count))
    }
}

#[cfg(test)]
mod tests;
