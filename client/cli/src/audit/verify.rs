//! `audit verify`: checks an export by itself, and optionally against the cluster.

use super::MAX_ROWS_PER_PAGE;
use crate::exit::CliError;
use crate::pager::Pager;
use crate::{GlobalOpts, Output};
use jiff::Timestamp;
use serde_json::json;
use sojourn_formats::audit::{Verified, row_name, verify};
use sojourn_proto::v1;
use sojourn_sdk::Client;
use std::collections::BTreeMap;
use std::path::Path;

/// The longest time, in microseconds, between a row's timestamp and its commit. Rows from this
/// period before an export may legitimately be missing from it.
const MAX_COMMIT_DELAY_MICROS: i64 = 60_000_000;

/// The hash and expiry of each row, by shard and number.
type RowHashes = BTreeMap<(Option<u32>, u64), (String, i64)>;

pub(super) async fn run(
    path: &Path,
    online: bool,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<(), CliError> {
    let name = path.display();
    let file = std::fs::File::open(path)
        .map_err(|error| CliError::failure(format!("cannot read {name}: {error}")))?;
    let mut hashes = RowHashes::new();
    let mut result = verify(std::io::BufReader::new(file), |row| {
        if online {
            hashes.insert((row.shard, row.number), (row.hash, row.expires));
        }
    });

    if online
        && let Ok(verified) = &result
        && let Some(difference) =
            compare_with_cluster(&global.client().await?, verified, hashes).await?
    {
        result = Err(difference);
    }
    let verified = result.map_err(|why| {
        if output.json() {
            output.value(&json!({ "valid": false, "problem": why }));
        }
        CliError::failure(format!("{name} failed verification: {why}"))
    })?;

    let rows = verified.rows;
    let exported_at = verified.header.exported_at;
    if output.json() {
        let chains = verified.chains.iter().map(|(shard, chain)| {
            json!({ "shard": shard, "first": chain.first, "last": chain.last, "hash": chain.hash })
        });
        output.value(&json!({
            "valid": true,
            "rows": rows,
            "exported_at": exported_at,
            "online": online,
            "chains": chains.collect::<Vec<_>>(),
        }));
    } else {
        let how = if online { "matches the cluster" } else { "is intact" };
        output.data(format_args!("{name} {how}: {rows} rows, exported at {exported_at:.0}"));
    }
    Ok(())
}

/// Repeats the export's query, and describes the first difference.
async fn compare_with_cluster(
    client: &Client,
    file: &Verified,
    mut hashes: RowHashes,
) -> Result<Option<String>, CliError> {
    let settled = file.header.exported_at.as_microsecond() - MAX_COMMIT_DELAY_MICROS;

    let fetch = |page_token| {
        client.audit(v1::ListAuditRequest {
            workspace: file.header.workspace.clone(),
            filter: Some(file.header.filter()),
            limit: MAX_ROWS_PER_PAGE as u32,
            page_token,
            oldest_first: true,
        })
    };
    let mut pager = Pager::for_query();
    while let Some(page) = pager.next(fetch).await? {
        for row in page.rows {
            let name = row_name(row.shard, row.number);
            let last = file.chains.get(&row.shard).map_or(0, |chain| chain.last);
            match hashes.remove(&(row.shard, row.number)) {
                Some((hash, _)) if hash != row.hash => {
                    return Ok(Some(format!("{name} differs from the cluster's")));
                }
                None if row.number < last || row.at < settled => {
                    return Ok(Some(format!("{name} is in the cluster but not in the file")));
                }
                _ => {}
            }
        }
    }

    let now = Timestamp::now().as_microsecond();
    let extra = hashes.into_iter().find(|(_, (_, expires))| *expires > now);
    Ok(extra.map(|((shard, number), _)| {
        format!("{} is in the file but not in the cluster", row_name(shard, number))
    }))
}
