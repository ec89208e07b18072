//! Injects full disks, failing fsyncs and clock jumps into one process, without special privileges.
//! An `LD_PRELOAD` library (`faults.c`) intercepts libc calls, and reads its settings from a
//! memory-mapped file.
//!
//! It cannot intercept direct system calls, such as the server's query for free disk space.

use anyhow::{Context, Result, anyhow, bail, ensure};
use jiff::Timestamp;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;
use std::time::Duration;

const SOURCE: &str = include_str!("faults.c");
/// The environment variable that names the control file.
const CONTROL_FILE_ENV: &str = "SOJOURN_CHAOS_FAULTS";

/// Returns the library, which is compiled once per process.
fn library() -> Result<&'static [u8]> {
    static BUILT: OnceLock<Result<Vec<u8>>> = OnceLock::new();
    BUILT
        .get_or_init(compile)
        .as_deref()
        .map_err(|error| anyhow!("cannot build the fault library: {error:#}"))
}

fn compile() -> Result<Vec<u8>> {
    let folder = tempfile::tempdir()?;
    std::fs::write(folder.path().join("faults.c"), SOURCE)?;
    let built = Command::new("cc")
        .current_dir(folder.path())
        .args(["-shared", "-fPIC", "-O1", "-o", "faults.so", "faults.c", "-ldl"])
        .output()
        .context("cannot run the C compiler `cc`")?;
    if !built.status.success() {
        bail!("{}", String::from_utf8_lossy(&built.stderr));
    }
    Ok(std::fs::read(folder.path().join("faults.so"))?)
}

/// Controls the faults of one server, across restarts.
#[derive(Debug)]
pub struct Faults {
    library: PathBuf,
    control: PathBuf,
    file: File,
}

impl Faults {
    /// Starts with no faults. The library and its control file go into `folder`, which no other
    /// process may use.
    ///
    /// # Errors
    /// If the library cannot be built, or a file cannot be written.
    pub fn none(folder: &Path) -> Result<Faults> {
        let path = folder.join("faults.so");
        let control = folder.join("faults");
        std::fs::write(&path, library()?)?;
        let file = File::create_new(&control)?;
        let faults = Faults { library: path, control, file };
        faults.set_clock_ahead(0)?;
        faults.limit_disk_space(None)?;
        faults.set_sync_failure(false)?;
        faults.set_sync_delay(Duration::ZERO)?;
        Ok(faults)
    }

    /// Makes a command preload the library.
    pub fn preload(&self, command: &mut Command) {
        command.env("LD_PRELOAD", &self.library);
        command.env(CONTROL_FILE_ENV, &self.control);
    }

    fn set(&self, place: u64, value: i64) -> Result<()> {
        Ok(self.file.write_all_at(&value.to_ne_bytes(), place * 8)?)
    }

    /// Advances the clocks as if the machine had slept, to `ahead` microseconds past real time. A
    /// node accepts this immediately.
    pub fn set_clock_ahead(&self, ahead: i64) -> Result<()> {
        self.set(4, ahead.max(0))?;
        self.offset_wall_clock(ahead)
    }

    /// Returns the time on the process's wall clock, in microseconds.
    ///
    /// # Errors
    /// If the control file cannot be read.
    pub fn now(&self) -> Result<i64> {
        let mut ahead = [0; 8];
        self.file.read_exact_at(&mut ahead, 0)?;
        Ok(Timestamp::now().as_microsecond() + i64::from_ne_bytes(ahead))
    }

    /// Moves the clock forward to `time`, in microseconds, so that a test need not wait for it.
    ///
    /// # Errors
    /// If that time has passed, or the control file cannot be used.
    pub fn skip_to(&self, time: i64) -> Result<()> {
        ensure!(time > self.now()?, "cannot skip to a time that has passed");
        self.set_clock_ahead(time - Timestamp::now().as_microsecond())
    }

    /// Moves the clock forward by `span`.
    pub fn skip(&self, span: Duration) -> Result<()> {
        self.skip_to(self.now()? + micros(span))
    }

    /// Moves the clock forward to noon UTC tomorrow, for a test that must not span midnight.
    pub fn skip_to_noon(&self) -> Result<()> {
        let day = micros(Duration::from_hours(24));
        self.skip_to((self.now()? / day + 1) * day + day / 2)
    }

    /// Offsets only the wall clock, by `ahead` microseconds, which may be negative. A node sees
    /// this as a jump.
    pub fn offset_wall_clock(&self, ahead: i64) -> Result<()> {
        self.set(0, ahead)
    }

    /// Limits further writes to this many bytes over all files. `None` removes the limit.
    pub fn limit_disk_space(&self, bytes: Option<u32>) -> Result<()> {
        self.set(1, bytes.map_or(-1, i64::from))
    }

    /// Delays every fsync, including the running ones. `Duration::MAX` stalls the disk, and zero
    /// releases it.
    pub fn set_sync_delay(&self, delay: Duration) -> Result<()> {
        self.set(3, micros(delay) / 1_000)
    }

    /// Sets whether every fsync fails.
    pub fn set_sync_failure(&self, fails: bool) -> Result<()> {
        self.set(2, i64::from(fails))
    }
}

/// Converts a duration to microseconds, saturating.
pub fn micros(span: Duration) -> i64 {
    i64::try_from(span.as_micros()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run_with_faults(faults: &Faults, words: &str) -> Result<(bool, String)> {
        let mut command = Command::new("sh");
        command.args(["-c", words]);
        faults.preload(&mut command);
        let done = command.output()?;
        let text = String::from_utf8_lossy(&done.stdout).trim().to_owned();
        Ok((done.status.success(), text))
    }

    #[test]
    fn injected_faults_give_a_process_a_full_disk_a_failing_fsync_and_a_shifted_clock() -> Result<()>
    {
        let folder = tempfile::tempdir()?;
        let faults = Faults::none(folder.path())?;
        let path = folder.path().join("file");
        let file = path.display();
        let write = format!("dd if=/dev/zero of={file} bs=3000 count=3");
        let sync = format!("dd if=/dev/zero of={file} bs=10 count=1 conv=fsync");
        assert!(run_with_faults(&faults, &write)?.0 && run_with_faults(&faults, &sync)?.0);
        faults.limit_disk_space(Some(5_000))?;
        assert!(!run_with_faults(&faults, &write)?.0, "there was room");
        faults.limit_disk_space(None)?;
        assert!(run_with_faults(&faults, &write)?.0);
        faults.set_sync_failure(true)?;
        assert!(!run_with_faults(&faults, &sync)?.0, "it was synced");
        faults.set_sync_failure(false)?;
        assert!(run_with_faults(&faults, &sync)?.0);
        for ahead in [Duration::from_secs(3_600), Duration::ZERO] {
            faults.offset_wall_clock(-micros(ahead))?;
            let (_, text) = run_with_faults(&faults, "date +%s")?;
            let behind = Timestamp::now().as_second() - text.parse::<i64>()?;
            let wanted = i64::try_from(ahead.as_secs())?;
            assert!((behind - wanted).abs() < 60, "{behind} s behind");
        }
        Ok(())
    }
}
