//! A byte budget shared by all steps of rendering one message. A step whose output can be much
//! larger than its input is charged before or while it runs. Freed memory is not refunded, so the
//! budget limits time as well as memory.

use std::cell::Cell;
use std::rc::Rc;

/// The bytes that rendering one message may allocate or reread in total.
const BUDGET_BYTES_PER_MESSAGE: usize = 64 << 20;
/// Output is copied about this many times, as it is assembled, encoded and sent.
const OUTPUT_COPIES: usize = 4;

/// The bytes that are left for one message, shared by all clones. Once the budget is exceeded,
/// every later charge fails too.
#[derive(Clone, Debug)]
pub struct Budget(Rc<Cell<Option<usize>>>);

/// A message has used up its [`Budget`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OverBudget;

impl Default for Budget {
    fn default() -> Budget {
        Budget(Rc::new(Cell::new(Some(BUDGET_BYTES_PER_MESSAGE))))
    }
}

impl Budget {
    /// A separate budget with as many bytes left as this one.
    #[must_use]
    pub fn fork(&self) -> Budget {
        Budget(Rc::new(Cell::new(self.0.get())))
    }

    /// The bytes that have been charged, up to the whole budget.
    pub fn spent(&self) -> usize {
        BUDGET_BYTES_PER_MESSAGE - self.0.get().unwrap_or(0)
    }

    /// Charges the budget for working memory, or for bytes that are read again.
    ///
    /// # Errors
    /// Too little is left.
    pub fn spend(&self, bytes: usize) -> Result<(), OverBudget> {
        let left = self.0.get().and_then(|left| left.checked_sub(bytes));
        self.0.set(left);
        left.map(drop).ok_or(OverBudget)
    }

    /// Charges the budget for bytes of output.
    ///
    /// # Errors
    /// Too little is left.
    pub fn spend_on_output(&self, bytes: usize) -> Result<(), OverBudget> {
        self.spend(bytes.saturating_mul(OUTPUT_COPIES))
    }

    /// Checks that the budget covers a temporary allocation, without charging for it.
    pub(super) fn require(&self, bytes: usize) -> Result<(), OverBudget> {
        let left = self.0.get();
        self.spend(bytes).map(|()| self.0.set(left))
    }
}

impl From<OverBudget> for String {
    fn from(_: OverBudget) -> String {
        format!(
            "the message is too large or too expensive to render: it exceeds the budget of {} MiB; shorten its loops, tables and values, and close its lists and quotes",
            BUDGET_BYTES_PER_MESSAGE >> 20
        )
    }
}

impl From<OverBudget> for crate::language::expr::EvalFailure {
    fn from(over: OverBudget) -> Self {
        Self::Error(over.into())
    }
}
