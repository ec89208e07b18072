//! The condition that selects the conversions behind a number in an attribution report.

use super::cells::{ContributionFinder, MISSING_GOALS_ERROR};
use crate::attribution;
use crate::property::Property;
use crate::query::{Attribution, Credit, one_or_many};
use crate::report::touches::TouchFinder;
use crate::report::{QueryScope, ReportError};
use serde::Deserialize;

/// The conversions for which a channel gets credit.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Credited {
    /// `None` selects the conversions without any touch.
    pub channel: Option<String>,
    /// Selects every conversion, whatever its channel.
    pub all: bool,
    /// The report's `channel` property, if it has one.
    pub by: Option<Property>,
    /// The attribution model. Except for the first and last touch, any touch earns credit.
    pub model: Option<String>,
    /// The attribution report's `channels`.
    #[serde(deserialize_with = "one_or_many")]
    pub channels: Vec<String>,
    /// The attribution report's `window_s`.
    pub window_s: Option<f64>,
    /// The attribution report's `credit`.
    pub credit: Credit,
    /// Gives the channel this share of every conversion that has a touch, as the Markov model does
    /// with their value.
    pub share: Option<f64>,
}

impl Credited {
    /// Finds a case's conversions for which the channel gets credit, each with the channel's part
    /// of its value.
    pub(crate) fn contribution_finder(
        &self,
        scope: QueryScope<'_>,
    ) -> Result<ContributionFinder, ReportError> {
        let options = Attribution {
            channels: self.channels.clone(),
            channel: self.by.clone(),
            window_s: self.window_s,
            credit: self.credit,
            count_cases: false,
        };
        let channels = TouchFinder::new(scope, &options)?.ok_or(MISSING_GOALS_ERROR)?;
        let model = self.model.as_deref().unwrap_or("linear");
        let weigh = attribution::weight_function(model).ok_or(ReportError::Filter(
            "`credited` needs the name of an attribution model, such as last_touch",
        ))?;

        let channel = self.channel.as_ref().map(|name| channels.channel_number(scope.log, name));
        let all = self.all;
        let share = self.share;
        let credit = move |touches: Vec<usize>| match channel {
            _ if all => Some(1.0),
            None => touches.is_empty().then_some(1.0),
            Some(_) if share.is_some() => share.filter(|_| !touches.is_empty()),
            Some(channel) => {
                let channel = channel? as usize;
                let weights = touches.contains(&channel).then(|| weigh(&touches))?;
                let own: f64 = touches
                    .iter()
                    .zip(&weights)
                    .filter(|(touch, _)| **touch == channel)
                    .map(|(_, weight)| weight)
                    .sum();
                (own > 0.0).then(|| own / weights.iter().sum::<f64>())
            }
        };

        Ok(Box::new(move |case| {
            let shares = channels.conversions(case).into_iter().filter_map(|(goal, amount)| {
                let credit =
                    credit(channels.touches(case, goal).map(|touch| touch as usize).collect())?;
                Some((goal, amount.number().map(|amount| (amount as f64 * credit).round() as i128)))
            });
            shares.collect()
        }))
    }
}
