//! The positions and cursors that clients keep. Users store positions for years, so add fields but
//! never change them.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_proto::v1;
use tonic::{Code, Status};

const POSITION_PREFIX: &str = "pos_";
const CURSOR_PREFIX: &str = "cur_";

/// The end of an export.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Position {
    #[prost(string, tag = "1")]
    pub cluster: String,
    #[prost(string, tag = "2")]
    pub workspace: String,
    #[prost(message, optional, tag = "3")]
    pub selection: Option<v1::ExportSelection>,
    #[prost(int64, tag = "4")]
    pub exported_at: i64,
    /// The last log index of each shard.
    #[prost(uint64, repeated, tag = "5")]
    pub indexes: Vec<u64>,
}

/// An export, and the place of its next row.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Cursor {
    #[prost(message, required, tag = "1")]
    pub end: Position,
    /// Empty unless the export is incremental.
    #[prost(uint64, repeated, tag = "2")]
    after: Vec<u64>,
    #[prost(uint64, repeated, tag = "3")]
    settled: Vec<u64>,
    #[prost(message, required, tag = "4")]
    pub place: v1::ExportPlace,
    /// The feature level at the start. Nodes that run 0.6.0 choose the columns by it.
    #[prost(uint32, tag = "5")]
    pub level: u32,
}

/// The checksum detects a token that was cut short or mistyped.
fn encode(prefix: &str, message: &impl prost::Message) -> String {
    let mut bytes = message.encode_to_vec();
    bytes.extend(crc32c::crc32c(&bytes).to_be_bytes());
    format!("{prefix}{}", URL_SAFE_NO_PAD.encode(bytes))
}

fn decode<M: prost::Message + Default>(prefix: &str, text: &str) -> Option<M> {
    let bytes = URL_SAFE_NO_PAD.decode(text.strip_prefix(prefix)?).ok()?;
    let (body, checksum) = bytes.split_last_chunk::<4>()?;
    let is_intact = crc32c::crc32c(body).to_be_bytes() == *checksum;
    M::decode(is_intact.then_some(body)?).ok()
}

fn mismatch_error(why: &str) -> Status {
    let text = format!("cannot continue the earlier export: {why}; start a full export instead");
    errors::with_reason(Code::FailedPrecondition, "refused", text)
}

impl Position {
    pub fn encode(&self) -> String {
        encode(POSITION_PREFIX, self)
    }

    pub fn decode(api: &ApiContext, workspace: &str, text: &str) -> Result<Position, Status> {
        let position: Position = decode(POSITION_PREFIX, text).ok_or_else(|| {
            errors::invalid_field("after", "expected the position of an earlier export")
        })?;
        position.check(api, workspace)?;
        Ok(position)
    }

    fn check(&self, api: &ApiContext, workspace: &str) -> Result<(), Status> {
        let shards = usize::from(api.shards.count());
        if self.cluster != api.membership.cluster || self.indexes.len() != shards {
            return Err(mismatch_error(
                "it was made on another cluster, or before this one was restored",
            ));
        }
        if self.workspace != workspace {
            return Err(mismatch_error("it was made in another workspace"));
        }
        Ok(())
    }

    /// Refuses a selection that would need rows which the earlier export left out.
    pub fn validate_continuation(self, next: &v1::ExportSelection) -> Result<Position, Status> {
        let earlier = self.selection.clone().unwrap_or_default();
        if earlier.table != next.table {
            return Err(mismatch_error("it was of another table"));
        }
        if earlier.journeys != next.journeys || earlier.types != next.types {
            return Err(mismatch_error("it selected other journeys or types"));
        }
        let end = |selection: &v1::ExportSelection| selection.until.unwrap_or(i64::MAX);
        if next.since < earlier.since || end(next) > end(&earlier) {
            return Err(mismatch_error("it did not cover all of this period"));
        }
        Ok(self)
    }
}

impl Cursor {
    pub fn first(after: Vec<u64>, settled: Vec<u64>, end: Position, level: u32) -> Cursor {
        let place = v1::ExportPlace::default();
        Cursor { end, after, settled, place, level }
    }

    pub fn encode(&self) -> String {
        encode(CURSOR_PREFIX, self)
    }

    pub fn decode(api: &ApiContext, workspace: &str, text: &str) -> Result<Cursor, Status> {
        let cursor: Cursor = decode(CURSOR_PREFIX, text).ok_or_else(|| {
            errors::invalid_field("cursor", "expected a cursor that Start or Read returned")
        })?;
        cursor.end.check(api, workspace)?;
        Ok(cursor)
    }

    pub fn window(&self, shard: u16) -> v1::ExportWindow {
        let of = |indexes: &[u64]| indexes.get(usize::from(shard)).copied().unwrap_or(0);
        v1::ExportWindow {
            after: of(&self.after),
            settled: of(&self.settled),
            up_to: of(&self.end.indexes),
        }
    }
}
