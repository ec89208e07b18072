//! The file in which a node remembers its last confirmed time: that time, the machine's uptime, and
//! its boot ID.

use sojourn_engine::clock::trust::Remembered;
use sojourn_journey::data::time::{Span, Time};
use std::path::Path;

const NAME: &str = "clock";

/// Changes whenever the machine boots. It is empty where the system has none.
fn boot_id() -> String {
    let text = std::fs::read_to_string("/proc/sys/kernel/random/boot_id");
    text.unwrap_or_default().trim().to_owned()
}

/// Returns `None` if the file is missing or damaged. The node then confirms its time as a new one
/// does.
pub(super) fn read(dir: &Path) -> Option<Remembered> {
    let text = std::fs::read_to_string(dir.join(NAME)).ok()?;
    let mut words = text.split_whitespace();
    let time = Time(words.next()?.parse().ok()?);
    let steady = Span(words.next()?.parse().ok()?);
    let steady = words.next().filter(|id| *id == boot_id()).map(|_| steady);
    Some(Remembered { time, steady })
}

pub(super) fn write(dir: &Path, time: Time, steady: Span) -> std::io::Result<()> {
    let text = format!("{} {} {}\n", time.0, steady.0, boot_id());
    crate::folder::write_durably(dir, NAME, &text)
}
