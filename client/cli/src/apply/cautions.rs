//! Warns about side effects of a valid plan that the user may not expect.

use super::kind::has_endpoint;
use super::local::Objects;
use super::object::Problem;
use super::plan::{Action, Plan};
use super::remote::RemoteWorkspace;
use sojourn_proto::definition_kinds::AppliedKind;

/// Returns the warnings for a plan. Re-enabling a disabled endpoint is an error unless `may_enable`
/// is set.
pub(super) fn find_plan_warnings(
    plan: &Plan,
    local: &Objects,
    remote: &RemoteWorkspace,
    may_enable: bool,
) -> Vec<Problem> {
    let mut found = Vec::new();
    for change in plan.changes.iter().filter(|change| change.is_off) {
        let sends = has_endpoint(change.kind());
        let enables = "the endpoint is disabled, and saving this would enable it and send the webhooks that are waiting; add \
                       --enable-endpoints to allow that";
        match (sends, may_enable) {
            (true, true) => {}
            (true, false) => found.push(Problem::error(&change.path, enables)),
            (false, _) => {
                let why = format!("{} is deactivated, and stays so", change.label());
                found.push(Problem::warning(&change.path, why));
            }
        }
    }

    let is_changed = |kind: AppliedKind, name: &str| {
        plan.changes.iter().any(|change| change.kind() == kind && change.name == name)
    };
    let adds_journey = plan
        .changes
        .iter()
        .filter(|change| change.action == Some(Action::Create))
        .any(|change| change.kind() == AppliedKind::Journey);

    for (key, (object, state)) in &remote.objects {
        let name = &object.name;
        match local.get(key) {
            _ if is_changed(object.kind, name) => {}
            Some(own) if state.is_outdated => {
                let why = format!(
                    "the integration uses an older preset, which may miss opt-outs; update it with \
                     `sojourn integration add {name}`"
                );
                found.push(Problem::warning(&own.path, why));
            }
            None if adds_journey && object.kind == AppliedKind::Journey && !state.is_off => {
                let why = format!(
                    "journey {name} has no file but stays active; if you have renamed it, customers will enter both until \
                     you run `sojourn journey deactivate {name} --mode drain`"
                );
                found.push(Problem::warning("", why));
            }
            _ => {}
        }
    }
    found
}
