//! Packs the rows of the execution index without losing precision.
//!
//! Each field is stored as its difference from a likely value, in only the bytes that it needs. A
//! row starts with the number of its [`RowLayout`], which many rows share. A query can therefore
//! skip a row, or read one field, without decoding the others.

use crate::executions::list::ListPosition;
use prost::encoding::{decode_varint, encode_varint};
use sojourn_engine::hashing::HashMap;
use sojourn_engine::shard::queries::filter::ExecutionTimes;

/// Many senders give times in whole seconds or milliseconds, which take fewer bytes in that unit.
const TIME_UNITS_MICROS: [i64; 3] = [1, 1_000, 1_000_000];

/// Where a number is in a row.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
struct FieldEncoding {
    is_present: bool,
    offset: u8,
    /// The number of bytes. Zero takes none.
    width: u8,
    /// An index into [`TIME_UNITS_MICROS`].
    unit: u8,
}

impl FieldEncoding {
    /// Appends a number to a row.
    fn write(number: Option<i64>, row: &mut Vec<u8>) -> FieldEncoding {
        let Some(number) = number else { return FieldEncoding::default() };
        let unit =
            TIME_UNITS_MICROS.iter().rposition(|unit| number % unit == 0).unwrap_or_default();
        let scaled = number / TIME_UNITS_MICROS[unit];
        // Zigzag encoding moves the sign to the lowest bit, so small negative numbers stay short.
        let zigzag = ((scaled << 1) ^ (scaled >> 63)).cast_unsigned();
        let width = 8 - zigzag.leading_zeros() as usize / 8;

        let offset = row.len() as u8;
        row.extend_from_slice(&zigzag.to_le_bytes()[..width]);
        FieldEncoding { is_present: true, offset, width: width as u8, unit: unit as u8 }
    }

    #[inline]
    fn read(self, row: &[u8]) -> Option<i64> {
        if self.width == 0 {
            return self.is_present.then_some(0);
        }
        let word = read_padded_u64_le(&row[usize::from(self.offset)..]);
        let zigzag = word & (u64::MAX >> (64 - 8 * self.width));
        let scaled = (zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed();
        Some(scaled * TIME_UNITS_MICROS[usize::from(self.unit)])
    }
}

/// Reads up to eight bytes as a little-endian number.
#[inline]
fn read_padded_u64_le(bytes: &[u8]) -> u64 {
    match bytes.first_chunk::<8>() {
        Some(word) => u64::from_le_bytes(*word),
        None => bytes.iter().rfold(0, |word, byte| (word << 8) | u64::from(*byte)),
    }
}

/// The state of some rows, and the positions of their fields.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct RowLayout {
    state: u32,
    journey_slot: u64,
    /// Relative to the ID of the customer's first run of the journey.
    id: [FieldEncoding; 3],
    times: [FieldEncoding; 5],
    /// The total width of the fields.
    width: u8,
}

/// The contents of a row.
pub(crate) struct RowValues {
    pub hash: u64,
    /// The number of the execution's state in its table.
    pub state: u32,
    /// The slot of the journey's executions that have no instance key.
    pub journey_slot: u64,
    pub id: ListPosition,
    pub times: ExecutionTimes,
}

/// The distinct layouts of a table's rows.
#[derive(Default)]
pub(crate) struct RowLayouts {
    all: Vec<RowLayout>,
    numbers: HashMap<RowLayout, u64>,
}

impl RowLayouts {
    /// The approximate size in memory.
    pub fn bytes(&self) -> usize {
        self.all.len() * (size_of::<RowLayout>() + size_of::<(RowLayout, u64)>())
    }

    /// Appends a row to `packed`. The caller stores its hash.
    pub fn write_row(&mut self, values: RowValues, packed: &mut Vec<u8>) {
        let RowValues { hash, state, journey_slot, id: (customer, slot, run), times } = values;
        let id = [customer ^ hash, slot ^ journey_slot, u64::from(run ^ 1)];

        let mut fields = Vec::with_capacity(size_of::<RowValues>());
        let id = id.map(|part| FieldEncoding::write(Some(part.cast_signed()), &mut fields));
        let times = times.to_delta_encoding().map(|time| FieldEncoding::write(time, &mut fields));
        let layout = RowLayout { state, journey_slot, id, times, width: fields.len() as u8 };

        let number = *self.numbers.entry(layout).or_insert_with(|| {
            self.all.push(layout);
            self.all.len() as u64 - 1
        });
        encode_varint(number, packed);
        packed.extend_from_slice(&fields);
    }

    /// Returns the first row in `packed`, and advances past it.
    #[inline]
    pub fn read_row<'a>(&'a self, hash: u64, packed: &mut &'a [u8]) -> ExecutionIndexRow<'a> {
        let number = decode_varint(packed).expect("a row starts with the number of its layout");
        let layout = &self.all[number as usize];
        let fields = *packed;
        *packed = &fields[usize::from(layout.width)..];
        ExecutionIndexRow { hash, layout, fields }
    }
}

/// One execution in the index.
#[derive(Clone, Copy)]
pub(crate) struct ExecutionIndexRow<'a> {
    /// Its current customer. An adopted execution keeps the ID that it had before the merge.
    pub hash: u64,
    layout: &'a RowLayout,
    /// Continues past the row, because reading a whole word is faster than reading part of one.
    fields: &'a [u8],
}

impl ExecutionIndexRow<'_> {
    /// The number of its state in the table.
    pub fn state(self) -> usize {
        self.layout.state as usize
    }

    pub fn id(self) -> ListPosition {
        let read =
            |field: FieldEncoding| field.read(self.fields).unwrap_or_default().cast_unsigned();
        let [customer, slot, run] = self.layout.id.map(read);
        (customer ^ self.hash, slot ^ self.layout.journey_slot, run as u32 ^ 1)
    }

    #[inline]
    pub fn times(self) -> ExecutionTimes {
        let read = |number: usize| self.layout.times[number].read(self.fields);
        ExecutionTimes::from_delta_encoding([read(0), read(1), read(2), read(3), read(4)])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use xxhash_rust::xxh3::xxh3_64_with_seed;

    /// A row whose numbers have every size, sign and unit.
    fn random_row(seed: u64) -> RowValues {
        let random = |field: u8| xxh3_64_with_seed(&[field], seed);
        let time = |field: u8| {
            let number = random(field).cast_signed() >> (random(field + 10) % 64);
            let rounded = [number / 1_000 * 1_000, number / 1_000_000 * 1_000_000];
            let choices = [number, rounded[0], rounded[1], 0, i64::MIN, i64::MAX];
            choices.get(random(field + 20) as usize % 7).copied()
        };
        let adopted_id = (random(7), random(8), random(9) as u32);
        RowValues {
            hash: random(5),
            state: seed as u32 % 3,
            journey_slot: 77,
            id: if random(6) & 1 == 0 { (random(5), 77, 1) } else { adopted_id },
            times: ExecutionTimes::from_delta_encoding([0, 1, 2, 3, 4].map(time)),
        }
    }

    #[test]
    fn packed_rows_keep_their_exact_states_ids_and_times() {
        let mut layouts = RowLayouts::default();
        let mut packed = Vec::new();
        for values in (0..5_000).map(random_row) {
            layouts.write_row(values, &mut packed);
        }

        let all_times = |times: ExecutionTimes| {
            (
                times.started,
                times.entered,
                times.recorded_end_time(),
                times.end_time(true),
                times.earliest_deadline(),
            )
        };
        let mut unread = packed.as_slice();
        for values in (0..5_000).map(random_row) {
            let row = layouts.read_row(values.hash, &mut unread);
            assert_eq!((row.state(), row.id()), (values.state as usize, values.id));
            assert_eq!(all_times(row.times()), all_times(values.times));
        }
        assert!(unread.is_empty());
    }

    #[test]
    fn a_packed_row_for_a_one_day_execution_uses_14_bytes_or_11_if_it_starts_on_a_whole_second() {
        for (started, bytes) in [(1_800_000_000_000_000, 11), (1_800_000_000_123_456, 14)] {
            let times = ExecutionTimes::from_start_and_end(started, started + 86_400_000_001);
            let values = RowValues { hash: 5, state: 0, journey_slot: 77, id: (5, 77, 3), times };
            let mut packed = Vec::new();
            RowLayouts::default().write_row(values, &mut packed);
            assert_eq!(packed.len(), bytes);
        }
    }
}
