//! The actor for one active execution, which runs on the owner and decides its part of each input
//! on its own pending state.
//!
//! It receives the customer as a value and calls no other actor. If it panics, it hands its input
//! to its supervisor, [`super::shard::ShardActor`], which restarts it.

mod recovery;
mod spares;

pub(super) use recovery::Crash;
pub use recovery::RecoveryMode;
pub use sojourn_journey::customers::turn::{ExecutionAnswer, MigrationTarget};
pub use spares::ExecutionActors;

use crate::panics::panic_text;
use crate::request::CustomerInput;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::turn;
use sojourn_journey::executions::catch_up::RecalledHistory;
use sojourn_journey::executions::decide::{self, Moment, Refusal};
use sojourn_journey::executions::enter::ExecutionStart;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::compiled::CompiledJourney;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use tokio::sync::oneshot;

pub struct ExecutionActor;

/// Asks an execution to decide its part of an input.
pub struct ExecutionRequest {
    /// The execution's state, sent only with its first input after waking. The inner value is
    /// `None` if this input starts the execution.
    pub wakes_with: Option<Option<Arc<Execution>>>,
    pub input: Arc<CustomerInput>,
    /// The customer as it is now.
    pub customer: Arc<Customer>,
    /// The version that the execution is on.
    pub compiled: Arc<CompiledJourney>,
    /// The time of the decision, and whether transitions are allowed.
    pub moment: Moment,
    /// The execution to start, if the input enters the customer into a journey.
    pub start: Option<ExecutionStart>,
    /// For a migration: the version to move to.
    pub target: Option<Box<MigrationTarget>>,
    /// The signals that may have overtaken the input.
    pub history: Option<Box<RecalledHistory>>,
    /// Whether the signal is for other executions, so that this one only sees the change to the
    /// customer.
    pub touched: bool,
    /// How to handle this input, given the panics that it has already caused.
    pub recovery: RecoveryMode,
    /// Receives the part, or `None` if the supervisor gives up. It is dropped only if the
    /// supervisor stops.
    pub reply: oneshot::Sender<Option<Result<ExecutionAnswer, Refusal>>>,
}

impl Actor for ExecutionActor {
    type Msg = ExecutionRequest;
    type State = Option<Arc<Execution>>;
    type Arguments = ();

    async fn pre_start(
        &self,
        _myself: ActorRef<ExecutionRequest>,
        (): (),
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(None)
    }

    async fn handle(
        &self,
        _myself: ActorRef<ExecutionRequest>,
        mut message: ExecutionRequest,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        if let Some(woken) = message.wakes_with.take() {
            *state = woken;
        }

        // ractor would catch the panic too, but the input would be lost with it.
        let answer = match catch_unwind(AssertUnwindSafe(|| {
            message.answer_or_hold_execution(state.as_ref())
        })) {
            Ok(answer) => answer,
            Err(panic) => {
                let state = state.take();
                let error = panic_text(panic.as_ref());
                return Err(Box::new(Crash { message, state, error }));
            }
        };

        if let Ok(decided) = &answer {
            state.clone_from(&decided.after);
        }
        // The receiver has been dropped if the leadership has ended.
        let _ = message.reply.send(Some(answer));
        Ok(())
    }
}

impl ExecutionRequest {
    fn run_rules(&self, state: Option<&Arc<Execution>>) -> Result<ExecutionAnswer, Refusal> {
        let compiled = &*self.compiled;
        let customer = &*self.customer;
        let input = self.input.to_turn_input();
        let data = turn::QuestionData {
            start: self.start.clone(),
            target: self.target.as_deref(),
            history: self.history.as_deref(),
            signal: input.and_then(turn::TurnInput::signal),
        };
        let input = input.filter(|_| !self.touched);
        turn::answer_question(compiled, state, customer, input, data, self.moment)
    }

    /// Converts the input for the rules of a single execution.
    fn rules_input(&self) -> Option<decide::ExecutionInput<'_>> {
        if self.touched {
            Some(decide::ExecutionInput::Customer)
        } else {
            self.input.to_turn_input().map(turn::TurnInput::for_execution)
        }
    }
}
