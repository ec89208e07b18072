//! The inputs that are addressed to one specific record, and their encoding between nodes.

use super::CustomerInput;
use sojourn_proto::stored;
use sojourn_proto::stored::record_request::Step;

/// A request of the [merge protocol](crate::linking). Every step is safe to repeat.
#[derive(Clone, Debug)]
pub enum MergeStep {
    /// Reads the record. A non-empty value is a command ID, which is first checked for being a
    /// duplicate.
    Read(String),
    /// Freezes the record that is about to be merged into another.
    Freeze(stored::Freeze),
    /// Offers a frozen record's state to the surviving customer, who adopts or declines it.
    Offer(stored::Offer),
    /// Turns a frozen record into a pointer, or unfreezes it if its offer was declined.
    Finish(stored::Finish),
    /// Removes a linked identifier from its customer.
    Unlink(stored::UnlinkIdentifier),
    /// Turns an unlinked identifier's pointer back into a customer.
    Detach(stored::Detach),
    /// Tells the remaining customer that the identifier has been detached.
    Detached(stored::MergeId),
    /// Records the identifiers that could not be linked.
    Conflicts(stored::LinkConflicts),
}

impl From<MergeStep> for CustomerInput {
    fn from(step: MergeStep) -> CustomerInput {
        CustomerInput::Link(Box::new(step))
    }
}

impl From<Step> for CustomerInput {
    fn from(step: Step) -> CustomerInput {
        match step {
            Step::Read(command_id) => MergeStep::Read(command_id).into(),
            Step::Freeze(freeze) => MergeStep::Freeze(freeze).into(),
            Step::Offer(offer) => MergeStep::Offer(offer).into(),
            Step::Finish(finish) => MergeStep::Finish(finish).into(),
            Step::Unlink(unlink) => MergeStep::Unlink(unlink).into(),
            Step::Detach(detach) => MergeStep::Detach(detach).into(),
            Step::Detached(merge) => MergeStep::Detached(merge).into(),
            Step::Conflicts(conflicts) => MergeStep::Conflicts(conflicts).into(),
            Step::Result(result) => CustomerInput::ForwardedResult(Box::new(result)),
            Step::Batch(item) => CustomerInput::BatchItem(item),
            Step::Erase(request) => CustomerInput::Erase(Box::new(request)),
            Step::ForgetConflicts(request) => CustomerInput::ForgetConflicts(Box::new(request)),
            Step::Past(request) => CustomerInput::ReadPast(Box::new(request)),
            Step::CheckSender(sender) => CustomerInput::CheckSender(sender),
            Step::FirstCopy(request) => CustomerInput::FindFirstCopy(request),
            Step::MembershipNotice(notice) => CustomerInput::MembershipNotice(Box::new(notice)),
            Step::MembershipAnswers(answers) => CustomerInput::MembershipAnswers(answers),
        }
    }
}

impl CustomerInput {
    /// Whether any node can send this input to a record, as a [`Step`].
    pub fn is_record_step(&self) -> bool {
        matches!(
            self,
            CustomerInput::Link(_)
                | CustomerInput::ForwardedResult(_)
                | CustomerInput::BatchItem(_)
                | CustomerInput::Erase(_)
                | CustomerInput::ForgetConflicts(_)
                | CustomerInput::ReadPast(_)
                | CustomerInput::CheckSender(_)
                | CustomerInput::FindFirstCopy(_)
                | CustomerInput::MembershipNotice(_)
                | CustomerInput::MembershipAnswers(_)
        )
    }

    /// Encodes the input for another node, if it [is a record step](Self::is_record_step).
    pub fn to_record_step(&self) -> Option<Step> {
        Some(match self.clone() {
            CustomerInput::Link(step) => match *step {
                MergeStep::Read(command_id) => Step::Read(command_id),
                MergeStep::Freeze(freeze) => Step::Freeze(freeze),
                MergeStep::Offer(offer) => Step::Offer(offer),
                MergeStep::Finish(finish) => Step::Finish(finish),
                MergeStep::Unlink(unlink) => Step::Unlink(unlink),
                MergeStep::Detach(detach) => Step::Detach(detach),
                MergeStep::Detached(merge) => Step::Detached(merge),
                MergeStep::Conflicts(conflicts) => Step::Conflicts(conflicts),
            },
            CustomerInput::ForwardedResult(result) => Step::Result(*result),
            CustomerInput::BatchItem(item) => Step::Batch(item),
            CustomerInput::Erase(request) => Step::Erase(*request),
            CustomerInput::ForgetConflicts(request) => Step::ForgetConflicts(*request),
            CustomerInput::ReadPast(request) => Step::Past(*request),
            CustomerInput::CheckSender(sender) => Step::CheckSender(sender),
            CustomerInput::FindFirstCopy(request) => Step::FirstCopy(request),
            CustomerInput::MembershipNotice(notice) => Step::MembershipNotice(*notice),
            CustomerInput::MembershipAnswers(answers) => Step::MembershipAnswers(answers),
            _ => return None,
        })
    }
}
