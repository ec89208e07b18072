//! Where an import's rows come from.

use super::context::Context;
use sojourn_node_runtime::dispatch::RpcFuture;
use sojourn_proto::v1;
use std::fs::File;
use std::io;

/// The point from which a run continues, and its results until then.
#[derive(Default)]
pub(crate) struct Checkpoint {
    pub position: v1::ImportPosition,
    pub summary: v1::ImportSummary,
}

/// Reads rows and applies them through a [`Context`]. An import calls one method at a time, and may
/// replace its source between calls.
pub(crate) trait Source: Send + Sync {
    /// Describes how the rows are read with these options. A problem with either is part of the
    /// result.
    fn read<'a>(
        &'a self,
        cx: &'a Context,
        options: &'a v1::ImportOptions,
    ) -> RpcFuture<'a, v1::ImportReading>;

    /// Applies the rows after a checkpoint, or with `dry_run` only assesses them. It calls
    /// [`Context::begin`] before its first change, and [`Context::advance`] once a page of rows has
    /// its receipts. Applying a page again must change nothing.
    fn run<'a>(
        &'a self,
        cx: &'a Context,
        options: &'a v1::ImportOptions,
        dry_run: bool,
        from: Checkpoint,
    ) -> RpcFuture<'a, v1::ImportSummary>;

    /// Writes the rejected rows of one file as CSV. Blocks.
    fn write_rejected(
        &self,
        options: &v1::ImportOptions,
        file: u32,
        problems: &mut dyn Iterator<Item = v1::ImportRowProblem>,
        out: File,
    ) -> io::Result<()>;
}
