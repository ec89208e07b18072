//! Shrinks a failing simulation to one that still fails, with fewer faults, fewer clients and a
//! shorter run. The caller runs each candidate and decides whether it fails.

use super::net::LinkQuality;
use super::seed::Plan;

/// The maximum number of candidates to run.
const MAX_SHRINK_RUNS: usize = 120;
/// The shortest fault phase that is tried, in milliseconds.
const MIN_FAULT_PHASE_MS: u64 = 500;

/// The plan's parameters that can be overridden.
pub const PARAMETER_NAMES: [&str; 25] = [
    "crashes",
    "stands",
    "freezes",
    "slow_disks",
    "cuts",
    "disks",
    "stores",
    "transfers",
    "moves",
    "histories",
    "commands",
    "publishes",
    "losses",
    "damage",
    "backups",
    "merges",
    "batches",
    "audiences",
    "clock_jumps",
    "skew",
    "wires",
    "write_takes",
    "nodes",
    "clients",
    "fault_phase",
];

/// An override of one parameter, written as `name=number`.
pub type Setting = (&'static str, u64);

/// Parses `name=number`.
pub fn setting(text: &str) -> Result<Setting, String> {
    let refuse =
        || format!("{text:?}: expected NAME=NUMBER, NAME one of {}", PARAMETER_NAMES.join(", "));
    let (name, number) = text.split_once('=').ok_or_else(refuse)?;
    let name = PARAMETER_NAMES.into_iter().find(|n| *n == name).ok_or_else(refuse)?;
    Ok((name, number.parse().map_err(|_| refuse())?))
}

/// Applies an override. `wires` ignores its number, and makes the network reliable.
pub fn set(plan: &mut Plan, (name, number): Setting) {
    match name {
        "crashes" => plan.crashes = number,
        "stands" => plan.stands = number,
        "freezes" => plan.freezes = number,
        "slow_disks" => plan.slow_disks = number,
        "cuts" => plan.cuts = number,
        "disks" => plan.disks = number,
        "stores" => plan.stores = number,
        "transfers" => plan.transfers = number,
        "moves" => plan.moves = number,
        "histories" => plan.histories = number,
        "commands" => plan.commands = number,
        "publishes" => plan.publishes = number,
        "losses" => plan.losses = number,
        "damage" => plan.damage = number,
        "backups" => plan.backups = number,
        "merges" => plan.merges = number,
        "batches" => plan.batches = number,
        "audiences" => plan.audiences = number,
        "clock_jumps" => plan.clock_jumps = number,
        "skew" => plan.skew = i64::try_from(number).unwrap_or(i64::MAX),
        "wires" => plan.wires = LinkQuality::GOOD,
        "write_takes" => plan.write_takes = number.max(1),
        "nodes" => plan.nodes = number.clamp(3, 5),
        "clients" => plan.clients = number.clamp(1, 64),
        _ => plan.fault_phase = number.clamp(1, 60_000),
    }
}

/// Smaller values to try for one parameter, in ascending order.
fn candidates(plan: &Plan, name: &'static str) -> Vec<u64> {
    let halves =
        |from: u64, least: u64| (1..=3).rev().map(|n| from >> n).filter(|n| *n >= least).collect();
    match name {
        "write_takes" => vec![400],
        "nodes" => vec![3],
        "clients" => halves(plan.clients, 1),
        "fault_phase" => halves(plan.fault_phase, MIN_FAULT_PHASE_MS),
        _ => vec![0],
    }
}

/// Finds overrides that make a plan smaller while `is_broken` still holds.
pub fn shrink(plan: &Plan, mut is_broken: impl FnMut(&Plan) -> bool) -> Vec<Setting> {
    let mut least = plan.clone();
    let mut settings = Vec::<Setting>::new();
    let mut runs = 0;

    loop {
        let mut smaller = false;
        for name in PARAMETER_NAMES {
            for number in candidates(&least, name) {
                let mut tried = least.clone();
                set(&mut tried, (name, number));
                if tried == least {
                    continue;
                }
                if runs == MAX_SHRINK_RUNS {
                    return settings;
                }

                runs += 1;
                if is_broken(&tried) {
                    least = tried;
                    settings.retain(|(known, _)| *known != name);
                    settings.push((name, number));
                    smaller = true;
                    break;
                }
            }
        }
        if !smaller {
            return settings;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shrinking_keeps_only_the_necessary_faults() {
        let mut plan = Plan::for_shards(3);
        for name in PARAMETER_NAMES.iter().filter(|n| **n != "wires") {
            set(&mut plan, (name, 4_000));
        }

        let mut runs = 0;
        let needs = |plan: &Plan| plan.moves > 0 && plan.clients >= 5 && plan.fault_phase >= 900;
        let settings = shrink(&plan, |plan| {
            runs += 1;
            needs(plan)
        });

        let mut least = plan.clone();
        for setting in &settings {
            set(&mut least, *setting);
        }
        assert!(needs(&least));
        assert_eq!(least.moves, plan.moves, "it takes this one");
        let faults = [
            least.crashes,
            least.stands,
            least.cuts,
            least.disks,
            least.stores,
            least.transfers,
            least.histories,
            least.commands,
            least.publishes,
            least.losses,
            least.backups,
        ];
        assert_eq!(faults, [0; 11]);
        assert_eq!((least.skew, least.nodes, &least.wires), (0, 3, &LinkQuality::GOOD));
        assert!(least.clients < 10 && least.fault_phase < 1_800, "{least:?}");
        assert!(runs <= MAX_SHRINK_RUNS, "{runs}");
    }

    #[test]
    fn an_invalid_setting_lists_the_valid_names() {
        assert_eq!(setting("cuts=0"), Ok(("cuts", 0)));
        for wrong in ["cuts", "cuts=", "cuts=-1", "weather=1", "=1", ""] {
            let why = setting(wrong).expect_err(wrong);
            assert!(why.contains("NAME=NUMBER") && why.contains("transfers"), "{why}");
        }
    }
}
