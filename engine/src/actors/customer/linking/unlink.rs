//! Decides the steps of an unlink.

use super::{AwakeCustomer, Response};
use crate::convert::linking::{link_to, merge_from, merge_to, packed_to};
use crate::convert::value::identifier_from;
use crate::convert::{Unreadable, need};
use crate::linking::Answer;
use crate::linking::record::State;
use crate::shard::customer::CustomerState;
use sojourn_journey::customer::Customer;
use sojourn_proto::stored::{self, link_step};
use std::sync::Arc;

impl AwakeCustomer {
    pub(super) fn unlink(
        &self,
        record: CustomerState,
        request: &stored::UnlinkIdentifier,
    ) -> Result<Response, Unreadable> {
        let identifier = identifier_from(need(request.identifier.clone(), "an identifier")?);
        if self.elsewhere().is_some() || !record.customer.owns(&identifier) {
            return Ok(Answer::No.into());
        }
        let links = match (*record.customer).clone().unlink(&identifier) {
            Ok(links) => links,
            Err(reason) => return Ok(Answer::Refused(reason).into()),
        };
        let revision = need(links.first(), "the link of an identifier")?.revision;
        let merge = Some(merge_to(&identifier, revision));
        let stored_links = links.iter().map(link_to).collect();
        let detached = Customer::detached(identifier, links, record.customer.consent());
        let step = stored::Unlink {
            links: stored_links,
            by: request.by.clone(),
            detach: Some(stored::Detach {
                merge,
                packed: packed_to(Arc::new(detached), Vec::new(), self.now()),
                command_id: request.command_id.clone(),
            }),
        };
        self.take(record, link_step::Step::Unlink(step), "")
    }

    pub(super) fn detach(
        &self,
        record: CustomerState,
        detach: &stored::Detach,
    ) -> Result<Response, Unreadable> {
        let (_, merge) = merge_from(detach.merge.clone())?;
        match record.linking.state {
            State::Pointer { revision, .. } if revision == merge => {
                let step = link_step::Step::Detach(detach.clone());
                self.take(record, step, &detach.command_id)
            }
            // The merge has not finished here yet, or this owner is out of date.
            _ if record.linking.revision <= merge => Ok(Answer::Busy.into()),
            _ => Ok(Answer::No.into()),
        }
    }

    pub(super) fn detached(
        &self,
        record: CustomerState,
        merge: &stored::MergeId,
    ) -> Result<Response, Unreadable> {
        let mut owed = record.linking.detaches.iter();
        if !owed.any(|detach| detach.merge.as_ref() == Some(merge)) {
            return Ok(Answer::No.into());
        }
        let step = link_step::Step::Detached(merge.clone());
        self.take(record, step, "")
    }
}
