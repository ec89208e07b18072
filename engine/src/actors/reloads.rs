//! Reads evicted customers from history in small batches, because waking a blocking thread costs
//! more than one read.

use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::{self, ReadError};
use crate::shard::replica::customer::Bucket;
use bytes::Bytes;
use parking_lot::Mutex;
use std::sync::Arc;
use tokio::sync::oneshot;

/// The maximum number of reads in a batch. Batches run concurrently, so a slow disk still gets
/// parallel reads.
const MAX_READS_PER_BATCH: usize = 16;

/// The result of [`read::bucket`].
type ReloadedBucket = (Arc<Bucket>, Option<Bytes>);
type ReloadSender = oneshot::Sender<Result<ReloadedBucket, ReadError>>;

/// The reads that have not started, with their customer hashes.
#[derive(Default)]
pub(super) struct ReloadBatcher(Mutex<Vec<(u64, ReloadSender)>>);

impl ReloadBatcher {
    /// Reads the customers of a hash. The first caller of each batch reads for the others, so
    /// callers must only be cancelled together, as they are when a leadership ends.
    pub async fn read(
        &self,
        context: &Arc<ShardContext>,
        hash: u64,
    ) -> Result<ReloadedBucket, String> {
        let (sender, answer) = oneshot::channel();
        let is_first = {
            let mut waiting = self.0.lock();
            waiting.push((hash, sender));
            waiting.len() % MAX_READS_PER_BATCH == 1
        };
        if is_first {
            // Let the other turns that are ready join the batch.
            tokio::task::yield_now().await;
            self.read_batch(context).await;
        }
        answer
            .await
            .map_err(|_| "the customer could not be read")?
            .map_err(|error| error.to_string())
    }

    async fn read_batch(&self, context: &Arc<ShardContext>) {
        let (hashes, senders): (Vec<u64>, Vec<ReloadSender>) = {
            let mut waiting = self.0.lock();
            let count = waiting.len().min(MAX_READS_PER_BATCH);
            waiting.drain(..count).unzip()
        };

        let shard = context.clone();
        let read_all =
            move || Vec::from_iter(hashes.iter().map(|hash| read::bucket(&*shard, *hash)));
        // If the thread fails, the senders are dropped, and every caller reports an error.
        let results = context.env.executor.blocking(read_all).await;
        for (sender, result) in senders.into_iter().zip(results.unwrap_or_default()) {
            let _ = sender.send(result);
        }
    }
}
