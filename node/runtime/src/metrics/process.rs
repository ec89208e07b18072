//! Metrics for the process's memory. They come from Linux's `/proc` and `/sys`, and are absent
//! elsewhere.

use super::scrape::Scrape;
use std::path::Path;

#[rustfmt::skip]
pub fn collect(scrape: &mut Scrape) {
    let status = read("/proc/self/status");
    for (name, help, bytes) in [
        // Prometheus' client libraries use this name, so general dashboards know it.
        ("process_resident_memory_bytes", "Resident memory", parse_size_line(&status, "VmRSS:")),
        ("sojourn_memory_peak_bytes", "Highest resident memory since the process started", parse_size_line(&status, "VmHWM:")),
        ("sojourn_memory_limit_bytes", "Memory of the container, service or machine, whichever is least", memory_limit()),
    ] {
        if let Some(bytes) = bytes {
            scrape.add(&[], &[(name, help, bytes)]);
        }
    }
}

/// The memory of the container, service or machine, whichever is least.
pub(crate) fn memory_limit() -> Option<u64> {
    let machine = parse_size_line(&read("/proc/meminfo"), "MemTotal:");
    let group = cgroup_limit(&read("/proc/self/cgroup"), Path::new("/sys/fs/cgroup"));
    machine.into_iter().chain(group).min()
}

fn read(path: impl AsRef<Path>) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

/// Reads a line such as `VmRSS:   1024 kB`.
fn parse_size_line(text: &str, key: &str) -> Option<u64> {
    let value = text.lines().find_map(|line| line.strip_prefix(key))?;
    let kibibytes: u64 = value.split_whitespace().next()?.parse().ok()?;
    kibibytes.checked_mul(1_024)
}

/// Returns the lowest memory limit of the process's control group and its ancestors, in cgroup v2
/// or v1.
fn cgroup_limit(memberships: &str, mount: &Path) -> Option<u64> {
    let limits = memberships.lines().filter_map(|line| {
        let (controllers, group) = line.split_once(':')?.1.split_once(":/")?;
        let file = match controllers {
            "" => "memory.max",
            "memory" => "memory.limit_in_bytes",
            _ => return None,
        };
        let groups = Path::new(group).ancestors();
        groups
            .map(|group| read(mount.join(controllers).join(group).join(file)))
            .filter_map(|text| text.trim().parse::<u64>().ok())
            .min()
    });
    limits.min()
}

#[cfg(test)]
mod tests {
    use super::cgroup_limit;

    #[test]
    fn the_lowest_memory_limit_of_a_cgroup_and_its_ancestors_applies() -> std::io::Result<()> {
        let mount = tempfile::tempdir()?;
        for (group, file, limit) in [
            ("slice", "memory.max", "2000\n"),
            ("slice/unlimited", "memory.max", "max\n"),
            ("slice/small", "memory.max", "1000\n"),
            ("memory", "memory.limit_in_bytes", "3000\n"),
        ] {
            std::fs::create_dir_all(mount.path().join(group))?;
            std::fs::write(mount.path().join(group).join(file), limit)?;
        }
        for (memberships, expected) in [
            ("0::/slice/unlimited\n", Some(2_000)),
            ("0::/slice/small\n", Some(1_000)),
            ("0::/\n", None),
            // A container sees its own group at the root of the mount.
            ("5:cpu:/slice\n4:memory:/docker/abc\n", Some(3_000)),
        ] {
            assert_eq!(cgroup_limit(memberships, mount.path()), expected);
        }
        Ok(())
    }
}
