//! Event logs of loan applications. The real log of a Dutch bank is kept outside the repository,
//! whereas [`synthetic`] logs are always available.

pub mod synthetic;

use crate::binary;
use anyhow::{Context, Result, bail};
use flate2::read::GzDecoder;
use std::fs::File;
use std::hash::Hasher;
use std::path::{Path, PathBuf};

/// One event in a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The event's ID.
    pub event: String,
    /// In RFC 3339 format.
    pub time: String,
    /// The application's ID.
    pub application: String,
    /// For example, `A_SUBMITTED`.
    pub activity: String,
    /// All columns, so that the row can be written back.
    record: csv::StringRecord,
}

/// Rows and the names of their columns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Log {
    pub header: csv::StringRecord,
    /// The events, in the order of the file.
    pub rows: Vec<Row>,
}

/// Looks for the bank's file under `SOJOURN_SHARED`, or next to the repository. A missing file is
/// an error only if that variable is set.
pub fn find_loan_file() -> Result<Option<PathBuf>> {
    let named = std::env::var_os("SOJOURN_SHARED").map(PathBuf::from);
    let shared = named.clone().unwrap_or_else(|| binary::workspace().join("../shared"));
    let file = shared.join("data/loan.csv.gz");
    if file.is_file() {
        return Ok(Some(file));
    }
    if named.is_some() {
        bail!("SOJOURN_SHARED is set, and there is no {}", file.display());
    }
    Ok(None)
}

impl Log {
    /// Reads a gzipped CSV file with the bank's columns.
    pub fn read(file: &Path) -> Result<Log> {
        let mut reader = csv::Reader::from_reader(GzDecoder::new(File::open(file)?));
        let header = reader.headers()?.clone();
        let column = |name: &str| {
            header
                .iter()
                .position(|h| h == name)
                .with_context(|| format!("{} has no column {name}", file.display()))
        };
        let places =
            [column("event_id")?, column("time")?, column("application_id")?, column("activity")?];
        let mut rows = Vec::new();
        for record in reader.records() {
            let record = record?;
            let cell = |place: usize| record.get(place).unwrap_or_default().to_owned();
            let [event, time, application, activity] = places.map(cell);
            rows.push(Row { event, time, application, activity, record });
        }
        Ok(Log { header, rows })
    }

    /// Samples about one in `parts` of the bank's loan applications, with all their events. The
    /// sample is always the same.
    pub fn sample_loan_file(parts: u64) -> Result<Log> {
        let file = find_loan_file()?.context(
            "the loan file is absent: put the shared folder beside the work tree, or name it with SOJOURN_SHARED",
        )?;
        let mut log = Log::read(&file)?;
        log.rows.retain(|row| stable_hash(&row.application).is_multiple_of(parts));
        Ok(log)
    }

    /// Returns the rows sorted by time. Ties keep their order.
    pub fn sorted_by_time(&self) -> Result<Log> {
        let mut timed = self
            .rows
            .iter()
            .map(|row| {
                let time: jiff::Timestamp = row.time.parse()?;
                Ok((time, row.clone()))
            })
            .collect::<Result<Vec<_>>>()?;
        timed.sort_by_key(|(time, _)| *time);
        Ok(Log {
            header: self.header.clone(),
            rows: timed.into_iter().map(|(_, row)| row).collect(),
        })
    }

    /// Writes a CSV file for `signal import`.
    pub fn write(&self, path: &Path) -> Result<()> {
        let mut writer = csv::Writer::from_path(path)?;
        writer.write_record(&self.header)?;
        for row in &self.rows {
            writer.write_record(&row.record)?;
        }
        writer.flush()?;
        Ok(())
    }
}

/// A hash that is the same on every machine (FNV-1a).
fn stable_hash(text: &str) -> u64 {
    struct Fnv(u64);
    impl Hasher for Fnv {
        fn finish(&self) -> u64 {
            self.0
        }
        fn write(&mut self, bytes: &[u8]) {
            for byte in bytes {
                self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
            }
        }
    }
    let mut hash = Fnv(0xcbf2_9ce4_8422_2325);
    hash.write(text.as_bytes());
    // FNV's low bits are poorly mixed.
    hash.finish() >> 17
}
