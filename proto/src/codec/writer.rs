//! Writes protobuf fields from borrowed values, in one pass.

use prost::Message;
use prost::encoding::WireType;

/// An encoded message that grows field by field. Each method takes the field's number first.
pub struct Writer(Vec<u8>);

impl Writer {
    pub fn with_capacity(bytes: usize) -> Writer {
        Writer(Vec::with_capacity(bytes))
    }

    /// Writes an integer or a boolean, unless it is 0.
    #[inline]
    pub fn varint(&mut self, field: u32, value: u64) {
        if value != 0 {
            self.present_varint(field, value);
        }
    }

    /// Writes the integer of an optional field, even if it is 0.
    #[inline]
    pub fn present_varint(&mut self, field: u32, value: u64) {
        self.key(field, WireType::Varint);
        self.push_varint(value);
    }

    /// Writes a `fixed64`, unless it is 0.
    #[inline]
    pub fn fixed(&mut self, field: u32, value: u64) {
        if value != 0 {
            self.key(field, WireType::SixtyFourBit);
            self.0.extend_from_slice(&value.to_le_bytes());
        }
    }

    /// Writes bytes or a string, unless they are empty.
    #[inline]
    pub fn bytes(&mut self, field: u32, value: &[u8]) {
        if !value.is_empty() {
            self.present_bytes(field, value);
        }
    }

    /// Writes the bytes or string of an optional or repeated field, even if they are empty.
    #[inline]
    pub fn present_bytes(&mut self, field: u32, value: &[u8]) {
        self.key(field, WireType::LengthDelimited);
        self.push_varint(value.len() as u64);
        self.0.extend_from_slice(value);
    }

    /// Writes a generated message.
    pub fn message(&mut self, field: u32, message: &impl Message) {
        self.nested(field, |out| message.encode_raw(&mut out.0));
    }

    /// Writes a message whose fields `write` adds.
    #[inline]
    pub fn nested(&mut self, field: u32, write: impl FnOnce(&mut Writer)) {
        self.key(field, WireType::LengthDelimited);
        // Most lengths fit in one byte.
        self.0.push(0);
        let start = self.0.len();
        write(self);
        self.set_length(start);
    }

    /// The bytes so far, for generated code to append to.
    pub fn buffer(&mut self) -> &mut Vec<u8> {
        &mut self.0
    }

    pub fn finish(self) -> Vec<u8> {
        self.0
    }

    /// Fills in the length of everything from `start` on, for which one byte was left before it.
    #[inline]
    fn set_length(&mut self, start: usize) {
        let mut place = start - 1;
        let mut length = self.0.len() - start;
        while length >= 0x80 {
            self.0.insert(place, length as u8 | 0x80);
            place += 1;
            length >>= 7;
        }
        self.0[place] = length as u8;
    }

    #[inline]
    fn key(&mut self, field: u32, wire_type: WireType) {
        self.push_varint(u64::from(field) << 3 | wire_type as u64);
    }

    #[inline]
    fn push_varint(&mut self, mut value: u64) {
        while value >= 0x80 {
            self.0.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.0.push(value as u8);
    }
}
