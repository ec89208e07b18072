//! Writes and verifies exports of the audit trail: a header, the rows and a trailer, each as one
//! line of JSON.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use sojourn_proto::audit::hashed_text;
use sojourn_proto::v1::{AuditFilter, AuditRow};
use std::collections::BTreeMap;
use std::io::{BufRead, Read};

const EXPORT_FORMAT_VERSION: u32 = 1;
/// The longest line that is read. A row has a few hundred bytes.
const MAX_LINE_BYTES: u64 = 64 << 10;

#[derive(Deserialize, Serialize)]
#[serde(tag = "type", rename_all = "lowercase")]
enum Line {
    Header(Header),
    Row(Box<Row>),
    Trailer { rows: u64, sha256: String },
}

/// Says which rows an export contains.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Header {
    version: u32,
    /// When the export started.
    pub exported_at: Timestamp,
    /// The workspace, or `*` for all rows.
    pub workspace: String,
    since: Option<Timestamp>,
    until: Option<Timestamp>,
    actor: String,
    operation: String,
    object: String,
    outcome: String,
    customer: String,
}

impl Header {
    /// Describes an export. The filter must name its customer by pseudonym.
    pub fn new(workspace: &str, filter: &AuditFilter, exported_at: i64) -> Header {
        Header {
            version: EXPORT_FORMAT_VERSION,
            exported_at: timestamp_from_micros(exported_at),
            workspace: workspace.to_owned(),
            since: filter.since.map(timestamp_from_micros),
            until: filter.until.map(timestamp_from_micros),
            actor: filter.actor.clone(),
            operation: filter.operation.clone(),
            object: filter.object.clone(),
            outcome: filter.outcome.clone(),
            customer: filter.pseudonym.clone(),
        }
    }

    /// The filter that selects the same rows.
    pub fn filter(&self) -> AuditFilter {
        AuditFilter {
            since: self.since.map(Timestamp::as_microsecond),
            until: self.until.map(Timestamp::as_microsecond),
            actor: self.actor.clone(),
            operation: self.operation.clone(),
            object: self.object.clone(),
            outcome: self.outcome.clone(),
            customer: None,
            pseudonym: self.customer.clone(),
        }
    }

    /// Whether the export has every row of its period, so that its chains have no gaps.
    pub fn is_unfiltered(&self) -> bool {
        let filters = [&self.actor, &self.operation, &self.object, &self.outcome, &self.customer];
        self.workspace == "*" && filters.iter().all(|filter| filter.is_empty())
    }
}

fn timestamp_from_micros(micros: i64) -> Timestamp {
    let limit = [Timestamp::MIN, Timestamp::MAX][usize::from(micros > 0)];
    Timestamp::from_microsecond(micros).unwrap_or(limit)
}

/// Defines the JSON form of a row, whose listed fields are the same as in [`AuditRow`].
macro_rules! row {
    ($($field:ident: $type:ty,)*) => {
        #[derive(Deserialize, Serialize)]
        struct Row {
            at: Timestamp,
            $($field: $type,)*
            expires: Timestamp,
        }

        impl From<AuditRow> for Row {
            fn from(row: AuditRow) -> Row {
                let at = timestamp_from_micros(row.at);
                let expires = timestamp_from_micros(row.expires);
                Row { at, expires, $($field: row.$field,)* }
            }
        }

        impl From<Row> for AuditRow {
            fn from(row: Row) -> AuditRow {
                let at = row.at.as_microsecond();
                let expires = row.expires.as_microsecond();
                AuditRow { at, expires, $($field: row.$field,)* }
            }
        }
    };
}
row! {
    shard: Option<u32>,
    number: u64,
    principal: u64,
    actor: String,
    via: String,
    credential: String,
    address: String,
    workspace: String,
    operation: String,
    object_type: String,
    object: String,
    object_name: String,
    customer: String,
    outcome: String,
    fields: Vec<String>,
    detail: String,
    count: u32,
    previous: String,
    hash: String,
}

/// A row as exports and `--json` show it.
pub fn row_json(row: AuditRow) -> serde_json::Value {
    serde_json::to_value(Row::from(row)).unwrap_or_default()
}

/// Produces the lines of an export, each with its line feed.
#[derive(Default)]
pub struct Writer {
    digest: Sha256,
    rows: u64,
}

impl Writer {
    /// The first line.
    pub fn header(&mut self, header: Header) -> String {
        self.line(&Line::Header(header))
    }

    /// The line of the next row.
    pub fn row(&mut self, row: AuditRow) -> String {
        self.rows += 1;
        self.line(&Line::Row(Box::new(row.into())))
    }

    /// The last line, which has the number of rows and a checksum of all lines before it.
    pub fn trailer(&mut self) -> String {
        let sha256 = hex::encode(self.digest.clone().finalize());
        let rows = self.rows;
        self.line(&Line::Trailer { rows, sha256 })
    }

    fn line(&mut self, line: &Line) -> String {
        let text = serde_json::to_string(line).unwrap_or_default() + "\n";
        self.digest.update(&text);
        text
    }
}

/// The range of one hash chain that an export contains. Each shard has its own chain, as does the
/// catalog.
#[derive(Clone, Debug)]
pub struct Chain {
    /// The number of the first row.
    pub first: u64,
    /// The number of the last row.
    pub last: u64,
    /// The hash of the last row.
    pub hash: String,
}

/// An export that has passed [`verify`].
#[derive(Clone, Debug)]
pub struct Verified {
    /// Its first line.
    pub header: Header,
    /// How many rows it has.
    pub rows: u64,
    /// Its chains by shard; `None` is the catalog's.
    pub chains: BTreeMap<Option<u32>, Chain>,
}

/// Names a row in a message.
pub fn row_name(shard: Option<u32>, number: u64) -> String {
    match shard {
        Some(shard) => format!("row {number} of shard {shard}"),
        None => format!("row {number} of the catalog"),
    }
}

/// Checks each row's hash, the links between rows and the file's checksum, and passes each row to
/// `visit`.
///
/// # Errors
/// Describes the first problem, with its line number.
pub fn verify(mut file: impl BufRead, mut visit: impl FnMut(AuditRow)) -> Result<Verified, String> {
    let mut digest = Sha256::new();
    let mut verified = None::<Verified>;
    let mut text = String::new();

    for number in 1_u64.. {
        let at_line = |why: String| format!("line {number}: {why}");
        text.clear();
        let read = file.by_ref().take(MAX_LINE_BYTES).read_line(&mut text);
        if read.map_err(|error| at_line(error.to_string()))? == 0 {
            break;
        }

        let line = serde_json::from_str(&text)
            .map_err(|error| at_line(format!("not a line of an audit export: {error}")))?;
        match (line, &mut verified) {
            (Line::Header(header), None) if header.version > EXPORT_FORMAT_VERSION => {
                return Err("the export was written by a later version of Sojourn; verify it with that version".into());
            }
            (Line::Header(header), None) => {
                verified = Some(Verified { header, rows: 0, chains: BTreeMap::new() });
            }
            (Line::Row(row), Some(verified)) => {
                let row = AuditRow::from(*row);
                verified.add(&row).map_err(at_line)?;
                visit(row);
            }
            (Line::Trailer { rows, sha256 }, Some(verified)) => {
                if rows != verified.rows {
                    let found = verified.rows;
                    return Err(format!("the file has {found} rows, but {rows} were exported"));
                }
                if sha256 != hex::encode(digest.finalize()) {
                    return Err(
                        "the file was edited: it does not match the checksum in its trailer".into(),
                    );
                }
                if !file.fill_buf().is_ok_and(<[u8]>::is_empty) {
                    return Err(at_line("more text follows the trailer".into()));
                }
                return Ok(verified.clone());
            }
            (_, None) => return Err(at_line("expected the export's header".into())),
            (Line::Header(_), Some(_)) => return Err(at_line("found a second header".into())),
        }

        digest.update(&text);
    }

    Err("the file is incomplete: it has no trailer".into())
}

impl Verified {
    fn add(&mut self, row: &AuditRow) -> Result<(), String> {
        let name = row_name(row.shard, row.number);
        if row.hash != hex::encode(Sha256::digest(hashed_text(row))) {
            return Err(format!("{name} was changed: it does not match its hash"));
        }
        let mut first = row.number;
        if let Some(chain) = self.chains.get(&row.shard) {
            first = chain.first;
            match row.number.saturating_sub(chain.last) {
                0 => return Err(format!("{name} is repeated or out of order")),
                1 if row.previous != chain.hash => {
                    return Err(format!(
                        "{name} does not follow from the row before it; one of them was changed"
                    ));
                }
                2.. if self.header.is_unfiltered() => {
                    return Err(format!("{} is missing", row_name(row.shard, chain.last + 1)));
                }
                _ => {}
            }
        }
        let last = row.number;
        let hash = row.hash.clone();
        self.chains.insert(row.shard, Chain { first, last, hash });
        self.rows += 1;
        Ok(())
    }
}
