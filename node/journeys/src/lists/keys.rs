//! Finds the record that each row of a list would reach. In a workspace that links identifiers, a
//! person may already be known under another key.

use crate::linking::commands::resolve;
use futures::future::try_join_all;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::limits::MAX_SIGNAL_IDENTIFIERS;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use tonic::Status;

/// The rows whose linked identifiers are looked up at the same time.
const MAX_CONCURRENT_LOOKUPS: usize = 250;

/// The key of a row's record, or why the row has none.
pub type RecordKeyResult = Result<Identifier, String>;

/// Looks up the record keys for one request.
pub struct RecordKeyLookup<'a> {
    pub api: &'a ApiContext,
    pub call: &'a CallContext,
    pub workspace: &'a str,
    /// A row may merge several customers. If one of them has been in this journey, that one counts.
    pub journey: Option<&'a str>,
}

impl RecordKeyLookup<'_> {
    /// Returns a key for each row's identifiers. A forwarded row already has its key in front.
    ///
    /// # Errors
    /// A merge did not finish in time.
    pub async fn find_all(
        &self,
        rows: &[&[v1::Identifier]],
    ) -> Result<Vec<RecordKeyResult>, Status> {
        let mut keys = Vec::new();
        for chunk in rows.chunks(MAX_CONCURRENT_LOOKUPS) {
            let mut lookups = Vec::new();
            for identifiers in chunk {
                lookups.push(self.find_one(identifiers));
            }
            keys.extend(try_join_all(lookups).await?);
        }
        Ok(keys)
    }

    async fn find_one(&self, given: &[v1::Identifier]) -> Result<RecordKeyResult, Status> {
        let mut identifiers = match normalise_identifiers(given) {
            Ok(identifiers) => identifiers,
            Err(why) => return Ok(Err(why)),
        };

        let view = self.api.catalog.newest_view();
        let settings = view.identity(self.workspace).filter(|_| !self.call.forwarded);
        let route = settings.map(|settings| settings.route(&identifiers));
        match route {
            Some(Ok(Some(route))) => {
                self.find_key_by_linked_identifiers(route.identifiers).await.map(Ok)
            }
            Some(Err(why)) => Ok(Err(why)),
            Some(Ok(None)) | None => Ok(Ok(identifiers.swap_remove(0))),
        }
    }

    /// `linked` has at least one identifier, the strongest first.
    async fn find_key_by_linked_identifiers(
        &self,
        mut linked: Vec<Identifier>,
    ) -> Result<Identifier, Status> {
        let mut strongest_known = None;
        for (rank, identifier) in linked.iter().enumerate() {
            let Some(customer) = resolve(self.api, self.call, self.workspace, identifier).await?
            else {
                continue;
            };
            if customer.runs.iter().any(|run| Some(run.journey.as_str()) == self.journey) {
                return Ok(customer.key);
            }

            // Whoever has another value of a stronger identifier is a different person, who only
            // shares this one.
            let is_rival =
                |owned: &Identifier| linked[..rank].iter().any(|own| own.name == owned.name);
            if strongest_known.is_none() && !customer.owned_identifiers().any(is_rival) {
                strongest_known = Some(customer.key);
                if self.journey.is_none() {
                    break;
                }
            }
        }
        Ok(strongest_known.unwrap_or_else(|| linked.swap_remove(0)))
    }
}

/// A row's valid identifiers in normal form.
///
/// # Errors
/// The first is missing or invalid.
pub fn normalise_identifiers(given: &[v1::Identifier]) -> Result<Vec<Identifier>, String> {
    let mut each =
        given.iter().take(MAX_SIGNAL_IDENTIFIERS).map(|one| Identifier::new(&one.name, &one.value));
    let mut all = vec![each.next().ok_or("there is no identifier")??];
    all.extend(each.flatten());
    Ok(all)
}
