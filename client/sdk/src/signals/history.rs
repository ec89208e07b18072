//! Ends history imports, and checks that the cluster supports them.

use crate::client::Client;
use sojourn_journey::feature::Feature;
use sojourn_types::{Code, Error, Identifier, Outcome, Signal};
use std::sync::atomic::Ordering;

impl Client {
    /// Ends a customer's history without a further signal, for example because the one marked
    /// [`History::Last`](crate::History::Last) was refused. Their overdue timers fire without
    /// actions.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn end_history(&self, customer: &Identifier) -> Result<(), Error> {
        match self.send(Signal::end_of_history(customer)).await? {
            Outcome::Done(_) => Ok(()),
            Outcome::Refused(error) | Outcome::Unknown(error) => Err(error),
        }
    }

    /// Wakes a customer's live executions after a history import: they react once to the imported
    /// values, and run any resulting actions.
    /// [`Receipt::awaiting_wake`](crate::Receipt::awaiting_wake) lists those executions. Without
    /// this call, they react at their next live signal or timer.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn wake_after_history(&self, customer: &Identifier) -> Result<(), Error> {
        match self.send(Signal::wake_after_history(customer)).await? {
            Outcome::Done(_) => Ok(()),
            Outcome::Refused(error) | Outcome::Unknown(error) => Err(error),
        }
    }

    /// Returns a lower bound on the cluster's feature level. An authenticated caller may lack
    /// permission to read the cluster's status, but being authenticated proves that the cluster has
    /// reached the level that added access control.
    async fn feature_level_lower_bound(&self) -> Result<u32, Error> {
        if self.who_am_i().await.is_ok_and(|me| me.principal != 0) {
            return Ok(Feature::AccessControl.min_level());
        }
        Ok(self.cluster_status().await?.feature_level)
    }

    /// Fails unless the cluster supports `feature`, which must be of level 9 or later. Call this
    /// before sending fields that an older server would ignore. `purpose` completes the error
    /// message "cannot …".
    #[doc(hidden)]
    pub async fn require_feature(&self, feature: Feature, purpose: &str) -> Result<(), Error> {
        let message = match Box::pin(self.who_am_i()).await?.feature_level {
            level if feature.is_available_at(level) => return Ok(()),
            0 => format!(
                "cannot {purpose}: the server runs an earlier version of Sojourn; upgrade every node, then run \
                 `sojourn cluster upgrade --finish`"
            ),
            level => feature.unavailable_at(level),
        };
        Err(Error::new(Code::Unsupported, message))
    }

    /// Fails unless the cluster supports history imports. An older server would treat the signals
    /// as live and run their actions.
    #[doc(hidden)]
    pub async fn require_history(&self) -> Result<(), Error> {
        // A cluster's feature level never falls.
        if self.imports_history.load(Ordering::Relaxed) {
            return Ok(());
        }
        let level = match Box::pin(self.feature_level_lower_bound()).await {
            Ok(level) => level,
            Err(error) if error.code() == Code::Unsupported => 0,
            Err(error) => return Err(error),
        };
        if Feature::HistoryImport.is_available_at(level) {
            self.imports_history.store(true, Ordering::Relaxed);
            return Ok(());
        }
        let message = match level {
            0 => "cannot import history: the server runs an earlier version of Sojourn, which would act on these signals; \
                  upgrade every node, then run `sojourn cluster upgrade --finish`"
                .to_owned(),
            _ => Feature::HistoryImport.unavailable_at(level),
        };
        Err(Error::new(Code::Unsupported, message))
    }
}
