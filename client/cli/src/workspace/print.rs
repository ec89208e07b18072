//! Prints workspaces and their quotas, as text or JSON.

use crate::table::{Align, Table};
use crate::{Output, json, show};
use serde_json::{Map, Value};
use sojourn_sdk::wire::{AllowList, GetWorkspaceResponse, Workspace, WorkspaceState};

fn state_name(workspace: &Workspace) -> &'static str {
    match workspace.state() {
        WorkspaceState::Active | WorkspaceState::Unspecified => "active",
        WorkspaceState::Deleted => "deleted",
        WorkspaceState::Erased => "erased",
    }
}

fn status_text(workspace: &Workspace) -> String {
    let sandbox = if workspace.sandbox { " (sandbox)" } else { "" };
    format!("{}{sandbox}", state_name(workspace))
}

pub(super) fn list(workspaces: &[Workspace], output: &mut Output) {
    if output.json() {
        return output.value(&workspaces.iter().map(to_json).collect());
    }
    if workspaces.is_empty() {
        return output.talk("you have no access to any workspace");
    }
    let columns = ["name", "title", "time zone", "state"];
    let mut table = Table::new(&columns.map(|name| (name, Align::Left)));
    for one in workspaces {
        table.row([one.name.as_str(), &one.title, &one.time_zone, &status_text(one)]);
    }
    output.data(table);
}

pub(super) fn change_result(workspace: &Workspace, result: &str, output: &mut Output) {
    if output.json() {
        output.value(&to_json(workspace));
    } else {
        output.talk(format_args!("workspace {} {result}", workspace.name));
    }
}

pub(super) fn details(mut found: GetWorkspaceResponse, output: &mut Output) {
    let workspace = found.workspace.take().unwrap_or_default();
    if output.json() {
        let mut value = to_json(&workspace);
        value["usage"] = usage_json(&found);
        value["resets_at"] = serde_json::json!(json::time_to_json(Some(found.resets_at)));
        return output.value(&value);
    }

    let company = workspace.company.clone().unwrap_or_default();
    let brand = workspace.brand.clone().unwrap_or_default();
    let logo_width = (brand.logo_width > 0).then(|| format!("{} pixels", brand.logo_width));
    let time = |at: Option<i64>| at.map(|at| show::time(Some(at))).unwrap_or_default();
    let recorded = if workspace.record_everything {
        "every signal"
    } else {
        "known customers and types in use"
    };
    let audit_reads = if workspace.audit_reads { "yes" } else { "no" };
    let restricted =
        |list: Option<&AllowList>| list.map(|_| allow_list_text(list)).unwrap_or_default();
    let rows = [
        ("state", status_text(&workspace)),
        ("title", workspace.title),
        ("time zone", workspace.time_zone),
        ("locale", workspace.locale),
        ("company", company.name),
        ("address", company.address.replace('\n', ", ")),
        ("email", company.email),
        ("phone", company.phone),
        ("website", company.website),
        ("logo", brand.logo),
        ("logo width", logo_width.unwrap_or_default()),
        ("brand colour", brand.colour),
        ("background", brand.background),
        ("font", brand.font),
        ("sender name", brand.sender_name),
        ("sender address", brand.sender_address),
        ("reply to", brand.reply_to),
        ("privacy policy", brand.privacy_url.unwrap_or_default()),
        ("allowed origins", workspace.allowed_origins.join(", ")),
        ("attachment hosts", workspace.attachment_hosts.join(", ")),
        ("UTM sites", workspace.utm_sites.join(", ")),
        ("allowed senders", restricted(workspace.allowed_senders.as_ref())),
        ("allowed destinations", restricted(workspace.allowed_destinations.as_ref())),
        ("audit reads", audit_reads.to_owned()),
        ("records", recorded.to_owned()),
        ("created", time(workspace.created_at)),
        ("deleted", time(workspace.deleted_at)),
        ("erasure starts", time(workspace.erase_at)),
    ];

    let mut table = Table::new(&[("name", Align::Left), (&workspace.name, Align::Left)]);
    for (label, value) in rows.into_iter().filter(|(_, value)| !value.is_empty()) {
        table.row([label.to_owned(), value]);
    }
    output.data(format_args!("{table}\n"));
    quotas(&found, output);
}

pub(super) fn quotas(found: &GetWorkspaceResponse, output: &mut Output) {
    if output.json() {
        let resets_at = json::time_to_json(Some(found.resets_at));
        return output
            .value(&serde_json::json!({ "usage": usage_json(found), "resets_at": resets_at }));
    }

    let mut table = Table::new(&[
        ("quota", Align::Left),
        ("used", Align::Right),
        ("limit", Align::Right),
        ("status", Align::Left),
    ]);
    for one in &found.usage {
        let status = match (one.reached, one.warning) {
            (true, _) => "reached",
            (false, true) => "nearly reached",
            (false, false) => "ok",
        };
        let limit = Some(one.limit).filter(|limit| *limit > 0);
        table.row([
            one.quota.replace('_', " "),
            one.used.map_or("-".to_owned(), |used| used.to_string()),
            limit.map_or("none".to_owned(), |limit| limit.to_string()),
            status.to_owned(),
        ]);
    }
    output.data(table);

    let resets_at = show::time(Some(found.resets_at));
    output.talk(format_args!("daily quotas reset at {resets_at}"));
}

fn allow_list_entries(list: Option<&AllowList>) -> Option<&[String]> {
    list.map(|list| list.entries.as_slice())
}

fn allow_list_text(list: Option<&AllowList>) -> String {
    match allow_list_entries(list) {
        None => "any".to_owned(),
        Some([]) => "none".to_owned(),
        Some(entries) => entries.join(", "),
    }
}

pub(super) fn restrictions(workspace: &Workspace, warnings: &[String], output: &mut Output) {
    let senders = workspace.allowed_senders.as_ref();
    let destinations = workspace.allowed_destinations.as_ref();
    if output.json() {
        return output.value(&serde_json::json!({
            "allowed_senders": allow_list_entries(senders),
            "allowed_destinations": allow_list_entries(destinations),
            "warnings": warnings,
        }));
    }
    output.data(format_args!("allowed senders       {}", allow_list_text(senders)));
    output.data(format_args!("allowed destinations  {}", allow_list_text(destinations)));
    for warning in warnings {
        output.talk(format_args!("warning: {warning}"));
    }
}

fn usage_json(found: &GetWorkspaceResponse) -> Value {
    let each = found.usage.iter().map(|one| {
        let usage = serde_json::json!({
            "limit": one.limit,
            "used": one.used,
            "warning": one.warning,
            "reached": one.reached,
        });
        (one.quota.clone(), usage)
    });
    Value::Object(each.collect::<Map<_, _>>())
}

fn to_json(workspace: &Workspace) -> Value {
    let company = workspace.company.clone().unwrap_or_default();
    let brand = workspace.brand.clone().unwrap_or_default();
    let quotas = workspace.quotas.unwrap_or_default();

    serde_json::json!({
        "name": workspace.name,
        "state": state_name(workspace),
        "sandbox": workspace.sandbox,
        "title": workspace.title,
        "time_zone": workspace.time_zone,
        "locale": workspace.locale,
        "company": {
            "name": company.name,
            "address": company.address,
            "email": company.email,
            "phone": company.phone,
            "website": company.website,
        },
        "brand": {
            "logo": brand.logo,
            "logo_width": brand.logo_width,
            "colour": brand.colour,
            "background": brand.background,
            "font": brand.font,
            "sender_name": brand.sender_name,
            "sender_address": brand.sender_address,
            "reply_to": brand.reply_to,
            "privacy_url": brand.privacy_url(),
        },
        "allowed_origins": workspace.allowed_origins,
        "attachment_hosts": workspace.attachment_hosts,
        "utm_sites": workspace.utm_sites,
        "allowed_senders": allow_list_entries(workspace.allowed_senders.as_ref()),
        "allowed_destinations": allow_list_entries(workspace.allowed_destinations.as_ref()),
        "audit_reads": workspace.audit_reads,
        "record_everything": workspace.record_everything,
        "quotas": {
            "moves_per_day": quotas.moves_per_day,
            "actions_per_day": quotas.actions_per_day,
            "signals_per_second": quotas.signals_per_second,
            "journeys": quotas.journeys,
            "people": quotas.people,
        },
        "created_at": json::time_to_json(workspace.created_at),
        "deleted_at": json::time_to_json(workspace.deleted_at),
        "erase_at": json::time_to_json(workspace.erase_at),
    })
}
