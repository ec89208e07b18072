//! Ends history imports.

use crate::client::Client;
use sojourn_types::{Error, Identifier, Outcome, Signal};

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
}
