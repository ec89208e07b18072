//! Formats the IDs that every receipt carries. `write!` takes about five times as long, and grows its string repeatedly.

/// The text of an ID, built on the stack. It has room for four numbers and their separators.
#[derive(Clone, Copy)]
pub struct IdText {
    bytes: [u8; 84],
    len: usize,
}

impl Default for IdText {
    fn default() -> IdText {
        IdText {
            bytes: [0; 84],
            len: 0,
        }
    }
}

impl IdText {
    /// Appends a number in lower-case hexadecimal, padded with zeros to `width` digits.
    pub fn hex(&mut self, number: u64, width: usize) -> &mut IdText {
        let digits = (number | 1).ilog2() as usize / 4 + 1;
        self.digits::<16>(number, digits.max(width))
    }

    /// Appends a decimal number.
    pub fn decimal(&mut self, number: u64) -> &mut IdText {
        self.digits::<10>(number, number.max(1).ilog10() as usize + 1)
    }

    /// Appends an ASCII character.
    pub fn separator(&mut self, separator: u8) -> &mut IdText {
        self.bytes[self.len] = separator;
        self.len += 1;
        self
    }

    /// The text so far.
    pub fn as_str(&self) -> &str {
        std::str::from_utf8(&self.bytes[..self.len]).unwrap_or_default()
    }

    fn digits<const BASE: u64>(&mut self, mut number: u64, count: usize) -> &mut IdText {
        let mut place = self.len + count;
        while place > self.len {
            place -= 1;
            self.bytes[place] = b"0123456789abcdef"[(number % BASE) as usize];
            number /= BASE;
        }
        self.len += count;
        self
    }
}

#[cfg(test)]
mod tests {
    use super::IdText;

    #[test]
    fn numbers_are_written_as_format_writes_them() {
        let powers = (0..64).map(|n| 1 << n).chain((0..20).map(|n| 10u64.pow(n)));
        for n in powers.flat_map(|n| [n - 1, n]).chain([u64::MAX]) {
            let mut text = IdText::default();
            text.hex(n, 1).separator(b'.').hex(n, 16).separator(b'-');
            assert_eq!(text.decimal(n).as_str(), format!("{n:x}.{n:016x}-{n}"));
        }
    }
}
