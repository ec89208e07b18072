//! The Suppressions service. The list is part of the catalog, and the catalog's owner answers reads too, so that they
//! include every acknowledged change.

mod authority;
mod consent;
pub(super) mod entries;
mod register;

pub(crate) use register::register;

pub use authority::ClusterAuthority;
pub use consent::opt_out_address;

use crate::limits;
use sojourn_formats::AddressList;
use sojourn_journey::feature::Feature;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::dispatch::at_catalog_owner;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::{rpc, v1};
use tonic::Status;

/// The most rejected rows that an import reports one by one.
const REJECTED_SHOWN: usize = 100;

service!(SuppressionsService);

const NEEDS: Option<Feature> = Some(Feature::Suppressions);

/// Takes a cluster that has no list yet for one with an empty list.
fn or_empty<T: Default>(result: Result<T, Status>) -> Result<T, Status> {
    match result {
        Err(status) if errors::reason(&status).as_deref() == Some("earlier_version") => {
            Ok(T::default())
        }
        result => result,
    }
}

/// Adds entries to the suppression list, through the catalog's owner.
pub async fn add(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::AddSuppressionsRequest,
) -> Result<v1::AddSuppressionsResponse, Status> {
    let here = || entries::add(api, call, request);
    at_catalog_owner(api, call, rpc::suppressions::Add, NEEDS, request, here).await
}

async fn remove(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::RemoveSuppressionRequest,
) -> Result<u32, Status> {
    let here = || entries::remove(api, call, request);
    let response = at_catalog_owner(api, call, rpc::suppressions::Remove, NEEDS, request, here);
    Ok(response.await?.removed)
}

async fn list(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::ListSuppressionsRequest,
) -> Result<v1::ListSuppressionsResponse, Status> {
    let here = || entries::list(api, call, request);
    or_empty(at_catalog_owner(api, call, rpc::suppressions::List, NEEDS, request, here).await)
}

impl SuppressionsService {
    pub(crate) async fn list(
        &self,
        call: CallContext,
        request: v1::ListSuppressionsRequest,
    ) -> Result<v1::ListSuppressionsResponse, Status> {
        list(&self.api, &call, &request).await
    }

    pub(crate) async fn set_consent(
        &self,
        call: CallContext,
        request: v1::SetConsentRequest,
    ) -> Result<v1::SetConsentResponse, Status> {
        consent::set(&self.api, &call, &request).await
    }

    pub(crate) async fn import(
        &self,
        call: CallContext,
        request: v1::ImportSuppressionsRequest,
    ) -> Result<v1::ImportSuppressionsResponse, Status> {
        workspace(&request.workspace)?;
        if request.file.len() > limits::SUPPRESSION_FILE_BYTES {
            let text =
                "the file is larger than 8 MiB: split it, or use `sojourn suppression import`";
            return Err(errors::invalid_field("file", text));
        }
        let (file, column, reason) = (
            request.file.to_vec(),
            request.column.clone(),
            request.reason(),
        );
        let read =
            tokio::task::spawn_blocking(move || AddressList::from_bytes(file, &column, reason))
                .await;
        let read = read.map_err(|error| Status::internal(error.to_string()))?;
        let read = read.map_err(|error| errors::invalid_field("file", error))?;
        let mut response = v1::ImportSuppressionsResponse {
            notes: read.notes,
            ..Default::default()
        };
        for rows in read.rows.chunks(limits::SUPPRESSIONS_AT_ONCE) {
            let batch = v1::AddSuppressionsRequest {
                workspace: request.workspace.clone(),
                suppressions: rows.iter().map(|(_, entry)| entry.clone()).collect(),
                actor: request.actor.clone(),
            };
            let added = add(&self.api, &call, &batch).await?;
            response.added += added.added;
            response.existing += added.existing;
            for mut rejected in added.rejected {
                response.rejected_count += 1;
                if response.rejected.len() < REJECTED_SHOWN {
                    rejected.position = rows
                        .get(rejected.position as usize)
                        .map_or(0, |(line, _)| *line);
                    response.rejected.push(rejected);
                }
            }
        }
        Ok(response)
    }
}
