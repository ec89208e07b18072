//! The `Exports` service, which exports signals, visits, executions and merges as tables.

use crate::client::Client;
use futures_util::{Stream, stream};
use sojourn_proto::{rpc, v1};
use sojourn_types::Error;

impl Client {
    /// Starts an export of the client's workspace as it is at this moment. With `after`, the
    /// `position` of an earlier export, it has only the rows that are new or have changed since.
    ///
    /// ```no_run
    /// # async fn example(client: sojourn_sdk::Client) -> Result<(), sojourn_sdk::Error> {
    /// use futures_util::TryStreamExt as _;
    /// use sojourn_sdk::wire::{ExportSelection, ExportTable};
    ///
    /// let table = ExportTable::Visits.into();
    /// let selection = ExportSelection { table, ..Default::default() };
    /// let export = client.start_export(selection, None).await?;
    /// let mut pages = std::pin::pin!(client.export_pages(export.cursor));
    /// while let Some(page) = pages.try_next().await? {
    ///     println!("{} rows, {:.0}% done", page.rows.len(), page.progress * 100.0);
    /// }
    /// println!("next time, continue after {}", export.position);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Code::Denied`](crate::Code::Denied) without the permission `executions.read`, and
    /// [`Code::Conflict`](crate::Code::Conflict) if `after` belongs to another cluster, workspace
    /// or selection.
    pub async fn start_export(
        &self,
        selection: v1::ExportSelection,
        after: Option<&str>,
    ) -> Result<v1::StartExportResponse, Error> {
        let request = v1::StartExportRequest {
            workspace: self.workspace().to_owned(),
            selection: Some(selection),
            after: after.unwrap_or_default().to_owned(),
        };
        self.call_patiently(rpc::exports::Start, request).await
    }

    /// Returns the page of an export at a cursor, with at most `page_size` rows, or the default if
    /// that is 0. Store the page's `cursor` together with its rows, and you can resume there at any
    /// time. It is empty on the last page.
    ///
    /// # Errors
    /// Fails if a shard has no owner until the deadline. The call is safe to repeat.
    pub async fn read_export(
        &self,
        cursor: &str,
        page_size: u32,
    ) -> Result<v1::ReadExportResponse, Error> {
        let request = v1::ReadExportRequest {
            workspace: self.workspace().to_owned(),
            cursor: cursor.to_owned(),
            page_size,
        };
        self.call_patiently(rpc::exports::Read, request).await
    }

    /// Streams the pages of an export from a cursor on. The stream ends after the last page or the
    /// first error.
    pub fn export_pages(
        &self,
        cursor: String,
    ) -> impl Stream<Item = Result<v1::ReadExportResponse, Error>> + Send + use<> {
        stream::try_unfold((self.clone(), cursor), |(client, cursor)| async move {
            if cursor.is_empty() {
                return Ok(None);
            }
            let page = client.read_export(&cursor, 0).await?;
            let next = page.cursor.clone();
            Ok(Some((page, (client, next))))
        })
    }
}
