//! The configuration of a funnel.

use super::{EventFilter, GroupBy, Unit};
use crate::property::Property;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The most steps of a funnel that is split, or has windows or conditions for its steps.
const MAX_STEPS: usize = 100;

/// A sequence of steps, and the time allowed for them.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Funnel {
    /// The events that count as each step.
    pub steps: Vec<EventFilter>,
    /// In `window` mode, the seconds allowed from the first step to the last.
    #[serde(default)]
    pub window_s: Option<f64>,
    /// In `window` mode, the seconds allowed for each step after the first.
    #[serde(default)]
    pub step_windows_s: Vec<Option<f64>>,
    /// A property, such as an order's ID, that must have the same value at every step.
    #[serde(default)]
    pub same: Option<Property>,
    /// The only mode to report.
    #[serde(default)]
    pub mode: Option<FunnelMode>,
    /// Splits the cases into groups.
    #[serde(default)]
    pub by: Option<GroupBy>,
    /// The step at which a property in `by` is read.
    #[serde(default)]
    pub split_at: SplitAt,
    /// Splits the cases by the time of their first step.
    #[serde(default)]
    pub over: Option<Unit>,
    /// Adds the distribution of the time from the first step to the last.
    #[serde(default)]
    pub histogram: Option<Histogram>,
}

impl Funnel {
    pub(crate) fn has_window(&self) -> bool {
        self.window_s.is_some() || !self.step_windows_s.is_empty()
    }

    pub(crate) fn validate(&self, mode: FunnelMode) -> Result<(), String> {
        let count = self.steps.len();
        let windows = self.step_windows_s.len();
        if windows > 0 && windows + 1 != count {
            return Err(format!(
                "`step_windows_s` needs one entry for each step after the first, but has {windows} for {count} steps; \
                 use null for a step without a limit"
            ));
        }
        if self.step_windows_s.iter().flatten().any(|seconds| *seconds < 0.0) {
            return Err("`step_windows_s` cannot be negative".to_owned());
        }

        let has_conditions = self.steps.iter().any(|step| !step.where_.is_empty());
        let is_split = self.by.is_some() || self.over.is_some();
        if count > MAX_STEPS && (windows > 0 || has_conditions || is_split) {
            return Err(format!(
                "`step_windows_s`, `where`, `by` and `over` support at most {MAX_STEPS} steps"
            ));
        }

        if matches!(self.split_at, SplitAt::Step(step) if step > count) {
            return Err(format!("`split_at` is beyond the last step, which is {count}"));
        }
        if self.split_at != SplitAt::First && !matches!(self.by, None | Some(GroupBy::Property(_)))
        {
            return Err("`split_at` needs a property in `by`, such as event.source".to_owned());
        }
        if !matches!(self.same, None | Some(Property::Event(_) | Property::Variable(_))) {
            return Err(
                "`same` must be a field of the events or a variable, such as event.order_id"
                    .to_owned(),
            );
        }
        if mode == FunnelMode::Window && !self.has_window() {
            return Err("the mode `window` needs `window_s` or `step_windows_s`".to_owned());
        }
        Ok(())
    }
}

/// How events are matched with the steps of a funnel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum FunnelMode {
    /// In order, at any time.
    Loose,
    /// In order, within the funnel's windows.
    Window,
    /// As consecutive events.
    Strict,
}

/// Which step gives a case its group, in a funnel that is split by a property.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Value")]
pub enum SplitAt {
    /// The first step or, if no case has a value there, the first later step that has one.
    #[default]
    First,
    /// The last step that has a value.
    Last,
    /// This step, counting from 1.
    Step(usize),
}

impl TryFrom<Value> for SplitAt {
    type Error = &'static str;

    fn try_from(value: Value) -> Result<SplitAt, &'static str> {
        match (value.as_str(), value.as_u64()) {
            (Some("first"), _) => Ok(SplitAt::First),
            (Some("last"), _) => Ok(SplitAt::Last),
            (_, Some(step @ 1..)) => Ok(SplitAt::Step(step as usize)),
            _ if value.is_null() => Ok(SplitAt::default()),
            _ => Err("split_at: expected first, last or the number of a step, counting from 1"),
        }
    }
}

/// The bins of a histogram of durations.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(untagged, expecting = "histogram: expected true, or the bounds of the bins in seconds")]
pub enum Histogram {
    /// `true` selects the standard bins, and `false` omits the histogram.
    Standard(bool),
    /// The seconds at which one bin ends and the next starts, in ascending order.
    Bounds(Vec<f64>),
}
