//! Generates IDs for rows that have none. A row gets the same ID regardless of its position or which export it is in,
//! but identical rows in one file get different IDs.

use sha2::Digest as _;
use std::collections::HashMap;
use std::collections::hash_map::Entry;

pub(super) struct RowIds {
    /// What is hashed before each row.
    begin: sha2::Sha256,
    /// How often each row was there so far, by its hash.
    seen: HashMap<u64, u32>,
}

impl RowIds {
    /// `file`: what tells this file from others, where the rows alone do not tell one day from another.
    pub fn new(file: &[&[u8]]) -> RowIds {
        let mut begin = sha2::Sha256::new();
        for part in file {
            write(&mut begin, part);
        }
        RowIds {
            begin,
            seen: HashMap::new(),
        }
    }

    /// The id of the next row with these cells.
    pub fn next<'a>(&mut self, cells: impl Iterator<Item = &'a [u8]>) -> String {
        let mut hash = self.begin.clone();
        // a cell that is left out at the end is an empty one
        let mut empty = 0;
        for cell in cells.map(<[u8]>::trim_ascii) {
            if cell.is_empty() {
                empty += 1;
                continue;
            }
            (0..empty).for_each(|_| write(&mut hash, b""));
            empty = 0;
            write(&mut hash, cell);
        }
        let hash = hash.finalize();
        let mut short = [0; 8];
        short.copy_from_slice(&hash[..8]);
        let count = match self.seen.entry(u64::from_be_bytes(short)) {
            Entry::Vacant(entry) => *entry.insert(1),
            Entry::Occupied(mut entry) => {
                *entry.get_mut() += 1;
                *entry.get()
            }
        };
        let id = format!("row-{}", hex::encode(&hash[..12]));
        if count == 1 {
            id
        } else {
            format!("{id}-{count}")
        }
    }
}

/// Whether an ID looks like one of these, which only identical rows share.
pub(super) fn is_derived(id: &str) -> bool {
    let hash = id.strip_prefix("row-").and_then(|rest| rest.get(..24));
    hash.is_some_and(|hash| hash.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

fn write(hash: &mut sha2::Sha256, part: &[u8]) {
    hash.update((part.len() as u64).to_be_bytes());
    hash.update(part);
}
