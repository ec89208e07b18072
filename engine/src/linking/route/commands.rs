//! Links, merges and unlinks that an operator, a hook or a backfill asks for.

use super::{LinkFailure, Router, is_same_customer};
use crate::convert::event::author_to_proto;
use crate::convert::linking::{cause_to_proto, conflict_to_proto};
use crate::convert::value::identifier_to_proto;
use crate::linking::Step;
use crate::request::linking::Answer;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::reason::ConflictReason;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::event::Attribution;
use sojourn_journey::linking::{Conflict, LinkCause, Settings, exceeds_limits};
use sojourn_proto::stored;

impl Router<'_> {
    /// Links identifiers, given in order of priority, as a signal would. Returns the customer's key
    /// and the conflicts.
    ///
    /// # Errors
    /// The deadline passed.
    pub async fn link(
        &mut self,
        settings: &Settings,
        identifiers: &[Identifier],
        cause: &LinkCause,
    ) -> Result<(Identifier, Vec<Conflict>), LinkFailure> {
        let Some(strongest) = identifiers.first() else {
            return Err(LinkFailure::Refused("there is no identifier to link".into()));
        };
        let freeze = stored::Freeze { cause: Some(cause_to_proto(cause)), ..Default::default() };
        let conflicts = self.merge_identifiers(settings, identifiers, &freeze).await?;
        let key = self.record_conflicts(strongest, &conflicts).await?;
        Ok((key, conflicts))
    }

    /// Adds conflicts to the record of an identifier's customer, and returns that customer's key.
    ///
    /// # Errors
    /// The deadline passed.
    pub async fn record_conflicts(
        &mut self,
        identifier: &Identifier,
        conflicts: &[Conflict],
    ) -> Result<Identifier, LinkFailure> {
        loop {
            let key = self.resolve(identifier).await?.customer.key.clone();
            let note = Step::Conflicts(stored::LinkConflicts {
                conflicts: conflicts.iter().map(conflict_to_proto).collect(),
            });
            if conflicts.is_empty()
                || matches!(self.send_step(&key, note).await, Answer::Yes | Answer::Done)
            {
                return Ok(key);
            }
            self.back_off().await?;
        }
    }

    /// Merges two customers even if they conflict. Returns the surviving key.
    ///
    /// # Errors
    /// The customers do not fit into one record, or the deadline passed.
    pub async fn merge(
        &mut self,
        settings: &Settings,
        (from, into): (&Identifier, &Identifier),
        by: Attribution,
        command_id: &str,
    ) -> Result<Identifier, LinkFailure> {
        let freeze = stored::Freeze {
            cause: Some(cause_to_proto(&LinkCause::Manual(by))),
            command_id: command_id.to_owned(),
            target: Some(identifier_to_proto(into)),
            ..Default::default()
        };
        self.merge_unless_refused(settings, (from, into), &freeze, |_, _| None).await
    }

    /// Like [`Router::merge`], with the cause and command ID taken from `freeze`. `find_refusal`
    /// gets the customers of `into` and `from`, and is asked again if their links change before
    /// they are merged.
    ///
    /// # Errors
    /// `find_refusal` gave a reason, the customers do not fit into one record, or the deadline
    /// passed.
    pub async fn merge_unless_refused(
        &mut self,
        settings: &Settings,
        (from, into): (&Identifier, &Identifier),
        freeze: &stored::Freeze,
        find_refusal: impl Fn(&Customer, &Customer) -> Option<ConflictReason>,
    ) -> Result<Identifier, LinkFailure> {
        let command_id = freeze.command_id.as_str();
        loop {
            let ours = self.resolve_unless_command_applied(into, command_id).await?;
            let theirs = self.resolve_unless_command_applied(from, command_id).await?;
            let (Some(ours), Some(theirs)) = (ours, theirs) else {
                break;
            };
            if ours.customer.owns(from) {
                break;
            }
            if is_same_customer(&ours, &theirs) {
                continue;
            }

            let refusal = find_refusal(&ours.customer, &theirs.customer)
                .or_else(|| exceeds_limits(&ours.customer, &theirs.customer).map(Into::into));
            if let Some(reason) = refusal {
                return Err(LinkFailure::Refused(reason));
            }
            if self.try_merge(settings, &ours, &theirs, freeze).await? {
                break;
            }
        }
        Ok(self.resolve(into).await?.customer.key.clone())
    }

    /// Makes an identifier a customer again. Returns the key of the customer that it left, or its
    /// own if the command had already been completed.
    ///
    /// # Errors
    /// The identifier is a customer's key, or the deadline passed.
    pub async fn unlink(
        &mut self,
        identifier: &Identifier,
        by: &Attribution,
        command_id: &str,
    ) -> Result<Identifier, LinkFailure> {
        let request = stored::UnlinkIdentifier {
            identifier: Some(identifier_to_proto(identifier)),
            by: Some(author_to_proto(by)),
            command_id: command_id.to_owned(),
        };

        let mut left = identifier.clone();
        // The loop ends when the unlink is complete: `resolve_unless_command_applied` then finds
        // the command's receipt at the identifier's own record, and returns `None`.
        while let Some(owner) = self.resolve_unless_command_applied(identifier, command_id).await? {
            let key = &owner.customer.key;
            match self.send_step(key, Step::Unlink(request.clone())).await {
                Answer::Refused(reason) => return Err(LinkFailure::Refused(reason.into())),
                Answer::Done => left = key.clone(),
                _ => {
                    // The unlink may have been applied although its reply was lost, so remember
                    // this customer.
                    left = key.clone();
                    self.back_off().await?;
                }
            }
        }
        Ok(left)
    }
}
