//! Imported history: signals that rebuild a customer's state without causing actions.

use crate::receipt::Receipt;
use crate::signal::{Identifier, Signal};
use sojourn_journey::data::reason::awaiting_execution;
use sojourn_proto::v1;

/// Whether a signal is the last in its customer's imported history. See [`Signal::history`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum History {
    /// More of this customer's history follows. Their overdue timers wait for it.
    More,
    /// The customer's history ends here. Their overdue timers fire, without actions, before the
    /// receipt is returned.
    Last,
}

impl Signal {
    /// Marks the signal as imported history. It is processed as if it had arrived at its own
    /// [time](Signal::time), and it triggers no actions. Timers that it makes overdue also fire
    /// without actions. Send each customer's history oldest first.
    ///
    /// ```
    /// # use sojourn_types::{History, Signal};
    /// let signup = Signal::with_id("web.signup", "2023-0001")
    ///     .customer("email", "ada@example.com")
    ///     .time("2023-01-05T10:00:00Z".parse()?)
    ///     .history(History::Last);
    /// # Ok::<(), jiff::Error>(())
    /// ```
    pub fn history(mut self, place: History) -> Signal {
        self.wire.set_history(match place {
            History::More => v1::History::More,
            History::Last => v1::History::Last,
        });
        self
    }

    /// The request that ends a customer's history. It is not recorded as a signal.
    #[doc(hidden)]
    pub fn end_of_history(customer: &Identifier) -> Signal {
        let mut signal = Signal::new("history.end").customer(&customer.name, &customer.value);
        signal.wire.set_history(v1::History::End);
        signal
    }

    /// The request that wakes a customer's live executions. It is not recorded as a signal.
    #[doc(hidden)]
    pub fn wake_after_history(customer: &Identifier) -> Signal {
        let mut signal = Signal::end_of_history(customer);
        signal.wire.set_history(v1::History::Wake);
        signal
    }
}

impl Receipt {
    /// For imported history, the IDs of the customer's live executions that have yet to react to
    /// it.
    pub fn awaiting_wake(&self) -> impl Iterator<Item = &str> {
        self.notes.iter().map(String::as_str).filter_map(awaiting_execution)
    }
}
