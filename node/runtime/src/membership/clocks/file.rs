//! The file in which a node remembers its last confirmed time: that time, the machine's uptime, and
//! its boot ID.

use sojourn_engine::clock::trust::LastConfirmedTime;
use sojourn_journey::data::time::{Span, Time};
use std::path::Path;

const FILE_NAME: &str = "clock";

/// Changes whenever the machine boots. It is empty where the system has none.
fn boot_id() -> String {
    let text = std::fs::read_to_string("/proc/sys/kernel/random/boot_id");
    text.unwrap_or_default().trim().to_owned()
}

/// Returns `None` if the file is missing or damaged. The node then confirms its time as a new one
/// does.
pub(super) fn read(dir: &Path) -> Option<LastConfirmedTime> {
    let text = std::fs::read_to_string(dir.join(FILE_NAME)).ok()?;
    let mut words = text.split_whitespace();
    let time = Time(words.next()?.parse().ok()?);
    let steady = Span(words.next()?.parse().ok()?);
    let steady = words.next().filter(|id| *id == boot_id()).map(|_| steady);
    Some(LastConfirmedTime { time, steady })
}

pub(super) fn write(dir: &Path, time: Time, steady: Span) -> std::io::Result<()> {
    let text = format!("{} {} {}\n", time.0, steady.0, boot_id());
    crate::folder::write_durably(dir, FILE_NAME, &text)
}
