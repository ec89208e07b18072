//! The `Backups` service, which reads a running cluster's data page by page. Its proto file gives
//! the order of calls. `sojourn backup` stores the pages in a directory or bucket.

use crate::client::Client;
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Makes a shard's owner write a checkpoint.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn backup_prepare(&self, shard: u32) -> Result<(), Error> {
        self.call_patiently(rpc::backups::Prepare, v1::PrepareBackupRequest { shard })
            .await
            .map(drop)
    }

    /// Pauses customer merges in a shard until [`Client::backup_mark`] is called, for at most 10
    /// seconds. Returns the number of merge steps that the shard has applied. If marking then
    /// reports a different number, the backup could lose or duplicate a customer, so pause and mark
    /// all shards again.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn backup_pause(&self, shard: u32) -> Result<u64, Error> {
        self.call_patiently(rpc::backups::Pause, v1::PauseBackupRequest { shard })
            .await
            .map(|response| response.merge_steps)
    }

    /// Marks the current state of a shard or the catalog, and retains it for reading.
    ///
    /// # Errors
    /// [`crate::Code::Conflict`] if the replicas differ.
    pub async fn backup_mark(
        &self,
        request: v1::MarkBackupRequest,
    ) -> Result<v1::MarkBackupResponse, Error> {
        self.call_patiently(rpc::backups::Mark, request).await
    }

    /// Reads a page of the state that [`Client::backup_mark`] retained.
    ///
    /// # Errors
    /// [`crate::Code::NotFound`] if the node that retained the state is gone. Start the backup
    /// again.
    pub async fn backup_read(
        &self,
        request: v1::ReadBackupRequest,
    ) -> Result<v1::ReadBackupResponse, Error> {
        self.call_patiently(rpc::backups::Read, request).await
    }

    /// Releases the retained state, and records the backup in the cluster if it was completed.
    ///
    /// # Errors
    /// Fails if the request cannot be completed.
    pub async fn backup_finish(&self, request: v1::FinishBackupRequest) -> Result<(), Error> {
        self.call_patiently(rpc::backups::Finish, request).await.map(drop)
    }
}
