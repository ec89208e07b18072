//! Tables and problem descriptions for the cluster commands.

use crate::show;
use crate::table::{Align, Table};
use jiff::Timestamp;
use sojourn_proto::node_names::NodeNames;
use sojourn_proto::v1;
use std::collections::BTreeSet;

/// A time in UTC to the second; `-` for none.
fn time_to_the_second(us: i64) -> String {
    match Timestamp::from_microsecond(us) {
        Ok(time) if us != 0 => format!("{time:.0}"),
        _ => "-".to_owned(),
    }
}

fn node_id_list(nodes: &[u64]) -> String {
    if nodes.is_empty() {
        return "-".to_owned();
    }
    let texts: Vec<String> = nodes.iter().map(u64::to_string).collect();
    texts.join(", ")
}

/// Formats a node with its name, or returns `none` if its ID is 0.
pub(super) fn node_label_or_placeholder(names: &NodeNames, node: u64, none: &str) -> String {
    if node == 0 { none.to_owned() } else { names.node(node) }
}

/// A table cell for a text that may be empty.
fn dash_if_empty(text: &str) -> String {
    if text.is_empty() { "-" } else { text }.to_owned()
}

pub(super) fn node_state(state: i32) -> &'static str {
    use v1::NodeState as S;
    match S::try_from(state) {
        Ok(S::Joining) => "joining",
        Ok(S::Active) => "active",
        Ok(S::Draining) => "draining",
        Ok(S::Removed) => "removed",
        Ok(S::Unspecified) | Err(_) => "other",
    }
}

pub(super) fn change_state(state: i32) -> &'static str {
    use v1::ChangeState as S;
    match S::try_from(state) {
        Ok(S::Running) => "running",
        Ok(S::Paused) => "paused",
        Ok(S::Done) => "done",
        Ok(S::Cancelled) => "cancelled",
        Ok(S::Unspecified) | Err(_) => "other",
    }
}

/// The source of a status: `as node 2 (oslo) sees it, 2026-11-22T12:00:03Z`.
pub(super) fn describe_status_source(status: &v1::ClusterStatus) -> String {
    let node = NodeNames::from_status(status).node(status.node);
    format!("as {node} sees it, {}", time_to_the_second(status.at))
}

/// Describes each of a shard's problems.
pub(super) fn shard_problems(status: &v1::ClusterStatus, shard: &v1::ShardStatus) -> Vec<String> {
    let mut troubles = replica_problems(status, shard);
    if shard.owner == 0 {
        troubles.insert(0, "without owner".to_owned());
    }
    troubles
}

fn replica_problems(status: &v1::ClusterStatus, shard: &v1::ShardStatus) -> Vec<String> {
    let mut problems = Vec::new();
    if shard.replicas_differ {
        problems.push("replicas differ".to_owned());
    }

    let set = |nodes: &[u64]| -> BTreeSet<u64> { nodes.iter().copied().collect() };
    let layout = set(&shard.layout);
    let voters = set(&shard.voters);
    if !voters.is_empty() && voters != layout {
        problems.push(format!(
            "voters are {}, the layout says {}",
            node_id_list(&shard.voters),
            node_id_list(&shard.layout)
        ));
    }

    // Use the current voters, or the planned ones if those are unknown.
    let counted = if voters.is_empty() { &layout } else { &voters };
    let mut missing = Vec::new();
    let names = NodeNames::from_status(status);
    for node in counted {
        let label = names.node(*node);
        let reachable =
            status.nodes.iter().find(|n| n.info.as_ref().is_some_and(|i| i.id == *node));
        match shard.replicas.iter().find(|r| r.node == *node) {
            Some(replica) if replica.role == "closed" && replica.why.is_empty() => {
                missing.push(format!("closed on {label}"));
            }
            Some(replica) if replica.role == "closed" => {
                missing.push(format!("closed on {label}: {}", replica.why));
            }
            Some(_) => {}
            None if reachable.is_some_and(|n| !n.reachable) => {
                missing.push(format!("{label} is not reachable"));
            }
            None => missing.push(format!("{label} does not report a replica")),
        }
    }

    if !missing.is_empty() {
        problems.push(format!(
            "under-replicated, {} of {} ({})",
            counted.len() - missing.len(),
            counted.len(),
            missing.join("; ")
        ));
    }
    problems
}

/// Summarises the cluster, listing only the shards that have problems.
pub(super) fn format_status(status: &v1::ClusterStatus) -> String {
    let mut text = format!(
        "cluster {} {}\nlayout {}; the catalog is owned by {}, at {}, voters {}\n\n{}\n\n",
        status.cluster,
        describe_status_source(status),
        status.layout,
        node_label_or_placeholder(
            &NodeNames::from_status(status),
            status.catalog_owner,
            "no known node"
        ),
        show::count(status.catalog_position),
        node_id_list(&status.catalog_voters),
        nodes_table(status, false)
    );

    let mut table = Table::new(&[("shard", Align::Right), ("trouble", Align::Left)]);
    let mut troubled = 0;
    for shard in &status.shards {
        let troubles = shard_problems(status, shard);
        if !troubles.is_empty() {
            troubled += 1;
            table.row([shard.shard.to_string(), troubles.join("; ")]);
        }
    }
    if troubled == 0 {
        let verdict = super::health::health_description(status);
        text.push_str(&format!("{} shards, {verdict}", status.shards.len()));
    } else {
        text.push_str(&format!(
            "{} shards, {troubled} with problems\n{table}",
            status.shards.len()
        ));
    }

    text.push_str(&super::health::details_text(status));
    if let Some(under_way) = status.change.as_ref().filter(|c| !c.id.is_empty()) {
        text.push_str(&format!("\n\n{}", describe_layout_change(under_way)));
    }
    text
}

/// The table of nodes. `full` adds their addresses.
pub(super) fn nodes_table(status: &v1::ClusterStatus, full: bool) -> Table {
    let mut columns = vec![
        ("node", Align::Right),
        ("name", Align::Left),
        ("zone", Align::Left),
        ("state", Align::Left),
        ("owns", Align::Right),
        ("replicas", Align::Right),
        ("clock ms", Align::Right),
    ];
    if full {
        columns.extend([
            ("grpc", Align::Left),
            ("http", Align::Left),
            ("peer", Align::Left),
            ("joined", Align::Left),
            ("version", Align::Left),
            ("free GiB", Align::Right),
        ]);
    }
    columns.push(("reachable", Align::Left));

    let mut table = Table::new(&columns);
    for node in &status.nodes {
        let info = node.info.clone().unwrap_or_default();
        let clock = if node.reachable {
            show::decimal(node.clock_offset_us as f64 / 1e3, 1)
        } else {
            "-".to_owned()
        };
        let mut row = vec![
            info.id.to_string(),
            dash_if_empty(&info.name),
            dash_if_empty(&info.zone),
            node_state(info.state).to_owned(),
            node.owns.to_string(),
            node.replicas.to_string(),
            clock,
        ];

        if full {
            row.extend([
                dash_if_empty(&info.grpc),
                dash_if_empty(&info.http),
                dash_if_empty(&info.peer),
                time_to_the_second(info.joined_at),
                dash_if_empty(&node.program),
                if node.program.is_empty() {
                    "-".to_owned()
                } else {
                    show::decimal(node.disk_free as f64 / f64::from(1 << 30), 1)
                },
            ]);
        }
        row.push(describe_reachability(node));
        table.row(row);
    }
    table
}

/// `yes`, or since when and why the node has been unreachable.
fn describe_reachability(node: &v1::NodeStatus) -> String {
    if node.reachable {
        let text = match (node.disk_stalled, node.cut_off) {
            (true, _) => "yes, but its disk has stalled",
            (false, true) => "yes, but it is cut off from the majority",
            (false, false) if node.slow => "yes, but it is slow",
            (false, false) => "yes",
        };
        return text.to_owned();
    }
    let mut text = String::from("no");
    if node.unreachable_since != 0 {
        text.push_str(&format!(", since {}", time_to_the_second(node.unreachable_since)));
    }
    if !node.why.is_empty() {
        text.push_str(&format!(": {}", node.why));
    }
    text
}

/// A table with one row per replica.
pub(super) fn replicas_table(status: &v1::ClusterStatus) -> Table {
    let mut table = Table::new(&[
        ("shard", Align::Right),
        ("owner", Align::Right),
        ("term", Align::Right),
        ("layout", Align::Left),
        ("voters", Align::Left),
        ("learners", Align::Left),
        ("replica", Align::Right),
        ("role", Align::Left),
        ("applied", Align::Right),
        ("last", Align::Right),
        ("catalog", Align::Right),
        ("history", Align::Left),
        ("trouble", Align::Left),
    ]);

    for shard in &status.shards {
        let head = vec![
            shard.shard.to_string(),
            if shard.owner == 0 { "-".to_owned() } else { shard.owner.to_string() },
            shard.term.to_string(),
            node_id_list(&shard.layout),
            node_id_list(&shard.voters),
            node_id_list(&shard.learners),
        ];
        let trouble = shard_problems(status, shard).join("; ");
        if shard.replicas.is_empty() {
            let mut row = head;
            row.extend(["-", "-", "-", "-", "-", "-", &trouble].map(str::to_owned));
            table.row(row);
            continue;
        }

        for (place, replica) in shard.replicas.iter().enumerate() {
            let mut row = if place == 0 { head.clone() } else { vec![String::new(); head.len()] };
            let whole = if replica.history_whole { "whole" } else { "behind" };
            row.extend([
                replica.node.to_string(),
                replica.role.clone(),
                replica.applied.to_string(),
                replica.last.to_string(),
                replica.catalog.to_string(),
                whole.to_owned(),
                if place == 0 { trouble.clone() } else { String::new() },
            ]);
            table.row(row);
        }
    }
    table
}

/// Describes requested changes, as in `drain 2, remove 3`. An empty list is a rebalance.
fn describe_requested_changes(wishes: &[v1::Wish]) -> String {
    use v1::wish::Wish as W;
    if wishes.is_empty() {
        return "rebalance".to_owned();
    }
    let texts: Vec<String> = wishes
        .iter()
        .map(|w| match w.wish {
            Some(W::Drain(node)) => format!("drain {node}"),
            Some(W::Remove(node) | W::RemoveUnused(node)) => format!("remove {node}"),
            Some(W::Activate(node)) => format!("activate {node}"),
            None => "unknown change".to_owned(),
        })
        .collect();
    texts.join(", ")
}

/// Describes a layout change and its progress.
pub(super) fn describe_layout_change(change: &v1::Change) -> String {
    let mut text = format!(
        "change {} ({}) is {}, {} of {} moves done",
        change.id,
        describe_requested_changes(&change.wishes),
        change_state(change.state),
        change.moved,
        change.moves
    );
    if !change.actor.is_empty() {
        text.push_str(&format!("; by {}", change.actor));
    }
    if !change.reason.is_empty() {
        text.push_str(&format!(": {}", change.reason));
    }

    let times = if change.ended_at == 0 {
        format!("begun {}", time_to_the_second(change.begun_at))
    } else {
        format!(
            "started {}, ended {}",
            time_to_the_second(change.begun_at),
            time_to_the_second(change.ended_at)
        )
    };
    text.push_str(&format!("\n  {times}"));
    if !change.note.is_empty() {
        text.push_str(&format!("\n  {}", change.note));
    }

    for step in &change.steps {
        text.push_str(&format!("\n  {}", self::describe_step(step)));
        if step.since != 0 {
            text.push_str(&format!(", since {}", time_to_the_second(step.since)));
        }
    }
    text
}

/// Formats a step, as in `shard 4: catch up (2,000 entries behind)`.
fn describe_step(step: &v1::StepStatus) -> String {
    if step.why.is_empty() {
        format!("shard {}: {}", step.shard, step.step)
    } else {
        format!("shard {}: {} ({})", step.shard, step.step, step.why)
    }
}

/// A change's progress, in one line.
pub(super) fn describe_progress(change: &v1::Change) -> String {
    let mut text =
        format!("{}: {} of {} moves done", change_state(change.state), change.moved, change.moves);
    if !change.note.is_empty() {
        text.push_str(&format!("; {}", change.note));
    }
    for step in &change.steps {
        text.push_str(&format!("; {}", self::describe_step(step)));
    }
    text
}

/// Describes the replica moves that a layout change would make.
pub(super) fn describe_plan(plan: &v1::PlanResponse, names: &NodeNames) -> String {
    if plan.layout == 0 && plan.moves.is_empty() {
        return format!("nothing to do, as {} sees it", names.node(plan.node));
    }

    let mut moves = Table::new(&[
        ("shard", Align::Right),
        ("gets", Align::Left),
        ("gives up", Align::Left),
        ("voters afterwards", Align::Left),
    ]);
    for m in &plan.moves {
        moves.row([
            m.shard.to_string(),
            node_id_list(&m.add),
            node_id_list(&m.remove),
            node_id_list(&m.voters),
        ]);
    }

    let mut loads = Table::new(&[
        ("node", Align::Right),
        ("name", Align::Left),
        ("owns", Align::Right),
        ("afterwards", Align::Right),
        ("replicas", Align::Right),
        ("afterwards", Align::Right),
    ]);
    let ids: BTreeSet<u64> = plan.before.iter().chain(&plan.after).map(|l| l.node).collect();
    let of = |loads: &[v1::NodeLoad], id: u64| {
        loads.iter().find(|l| l.node == id).copied().unwrap_or_default()
    };
    for id in ids {
        let before = of(&plan.before, id);
        let after = of(&plan.after, id);
        loads.row([
            id.to_string(),
            dash_if_empty(names.name(id)),
            before.owns.to_string(),
            after.owns.to_string(),
            before.replicas.to_string(),
            after.replicas.to_string(),
        ]);
    }

    let mut text = format!(
        "moves to layout {}, in this order, as {} sees it: {}",
        plan.layout,
        names.node(plan.node),
        plan.moves.len()
    );
    if !moves.is_empty() {
        text.push_str(&format!("\n{moves}"));
    }
    if !loads.is_empty() {
        text.push_str(&format!("\n\n{loads}"));
    }
    for note in &plan.notes {
        text.push_str(&format!("\n\nNote: {note}"));
    }
    text
}

/// Describes the outcome of a transfer.
pub(super) fn describe_transfer(
    shard: u32,
    response: &v1::TransferResponse,
    names: &NodeNames,
) -> String {
    let owner = names.node(response.owner);
    if response.owner == response.was {
        return format!("shard {shard} is already owned by {owner}");
    }
    let previous = node_label_or_placeholder(names, response.was, "no node");
    format!("shard {shard} is now owned by {owner}, previously by {previous}")
}

/// A table of each replica's state hash.
pub(super) fn replica_hash_table(response: &v1::VerifyResponse, names: &NodeNames) -> Table {
    let mut table = Table::new(&[
        ("shard", Align::Right),
        ("position", Align::Right),
        ("verdict", Align::Left),
        ("node", Align::Right),
        ("name", Align::Left),
        ("hash", Align::Left),
    ]);

    for shard in &response.shards {
        let head = [
            shard.shard.to_string(),
            shard.at.map_or_else(|| "-".to_owned(), |at| at.index.to_string()),
            agreement_label(shard).to_owned(),
        ];
        if shard.replicas.is_empty() {
            table.row(head.into_iter().chain(["-"; 3].map(str::to_owned)));
            continue;
        }

        for (place, replica) in shard.replicas.iter().enumerate() {
            let first = if place == 0 { head.clone() } else { Default::default() };
            let hash = if replica.hash.is_empty() {
                format!("none: {}", replica.why)
            } else {
                replica.hash.clone()
            };
            let name = dash_if_empty(names.name(replica.node));
            table.row(first.into_iter().chain([replica.node.to_string(), name, hash]));
        }
    }
    table
}

/// Whether a shard's replicas agree. A replica that did not respond does not count as differing.
fn agreement_label(shard: &v1::ShardVerdict) -> &'static str {
    let hashes: BTreeSet<&str> =
        shard.replicas.iter().map(|r| r.hash.as_str()).filter(|h| !h.is_empty()).collect();
    if shard.equal {
        "equal"
    } else if hashes.len() > 1 {
        "DIFFERENT"
    } else if !shard.sums_problem.is_empty() {
        "WRONG SUMS"
    } else {
        "NOT KNOWN"
    }
}

/// Summarises a verification in one line.
pub(super) fn verification_summary(response: &v1::VerifyResponse) -> String {
    let total = response.shards.len();
    if response.equal {
        return format!("equal: every replica of {total} shards");
    }
    let count = |label| response.shards.iter().filter(|s| agreement_label(s) == label).count();
    let differ = count("DIFFERENT");
    let silent = count("NOT KNOWN");
    let mut lines = vec![format!(
        "NOT equal: of {total} shards, {differ} differ and {silent} have replicas that did not respond"
    )];
    for shard in response.shards.iter().filter(|shard| !shard.sums_problem.is_empty()) {
        lines.push(format!("shard {}: {}", shard.shard, shard.sums_problem));
    }
    lines.join("\n")
}

/// One line for each difference between two statuses.
pub(super) fn describe_status_changes(
    old: &v1::ClusterStatus,
    new: &v1::ClusterStatus,
) -> Vec<String> {
    let names = NodeNames::from_status(new);
    let old_names = NodeNames::from_status(old);
    let mut lines = Vec::new();

    if old.catalog_owner != new.catalog_owner {
        lines.push(format!(
            "the catalog is owned by {}",
            node_label_or_placeholder(&names, new.catalog_owner, "no known node")
        ));
    }
    if old.catalog_voters != new.catalog_voters {
        lines.push(format!("the catalog's voters are {}", node_id_list(&new.catalog_voters)));
    }
    if old.layout != new.layout {
        lines.push(format!("layout {}", new.layout));
    }

    let id = |n: &v1::NodeStatus| n.info.as_ref().map_or(0, |i| i.id);
    let state = |n: &v1::NodeStatus| n.info.as_ref().map_or(0, |i| i.state);
    for node in &new.nodes {
        let before = old.nodes.iter().find(|n| id(n) == id(node));
        if before.map(state) != Some(state(node)) {
            lines.push(format!("{} is {}", names.node(id(node)), node_state(state(node))));
        }
        if before.is_some_and(|n| n.reachable != node.reachable)
            || before.is_none() && !node.reachable
        {
            lines.push(format!(
                "{} reachable: {}",
                names.node(id(node)),
                describe_reachability(node)
            ));
        }
    }
    for node in &old.nodes {
        if !new.nodes.iter().any(|n| id(n) == id(node)) {
            lines.push(format!("{} is no longer in the catalog", old_names.node(id(node))));
        }
    }

    for shard in &new.shards {
        let before = old.shards.iter().find(|s| s.shard == shard.shard);
        let number = shard.shard;
        if let Some(before) = before.filter(|s| s.owner != shard.owner) {
            lines.push(format!(
                "shard {number} is now owned by {}, previously by {} (term {})",
                node_label_or_placeholder(&names, shard.owner, "no node"),
                node_label_or_placeholder(&old_names, before.owner, "no node"),
                shard.term
            ));
        }

        let now = replica_problems(new, shard);
        let was = before.map_or_else(Vec::new, |s| replica_problems(old, s));
        if now != was {
            if now.is_empty() {
                lines.push(format!("shard {number} is healthy"));
            } else {
                lines.push(format!("shard {number}: {}", now.join("; ")));
            }
        }
    }

    if let Some(change) = new.change.as_ref().filter(|c| !c.id.is_empty()) {
        let line = format!("change {} {}", change.id, describe_progress(change));
        let before = old.change.as_ref();
        if before.map(|c| format!("change {} {}", c.id, describe_progress(c))) != Some(line.clone())
        {
            lines.push(line);
        }
    }
    lines
}

#[cfg(test)]
mod tests;
