//! Prints broadcasts, as text or JSON.

use super::subject_test;
use crate::table::{Align, Table};
use crate::{Output, json, show};
use serde_json::{Value, json};
use sojourn_proto::v1;

pub(super) fn state_name(broadcast: &v1::Broadcast) -> String {
    let name = broadcast.state().as_str_name();
    name.trim_start_matches("BROADCAST_STATE_").to_lowercase()
}

fn recipients_text(content: &v1::BroadcastContent) -> String {
    let audience = match content.tag.as_str() {
        _ if content.everyone => "everyone".to_owned(),
        "" => content.audience.clone(),
        tag => format!("tag {tag}"),
    };
    let verb = if content.resend_to_non_clickers { "click" } else { "open" };
    match content.resend_of.as_str() {
        "" => audience,
        original => format!("{audience}, if they did not {verb} {original}"),
    }
}

/// A broadcast's content. One from before feature level 13 can send per customer without saying so.
fn effective_content(broadcast: &v1::Broadcast) -> v1::BroadcastContent {
    let content = broadcast.content.clone().unwrap_or_default();
    v1::BroadcastContent { per_customer: !content.once_per_address, ..content }
}

/// `own`, which is an object, with the fields of a broadcast's content.
fn add_content_fields(mut own: Value, content: Option<&v1::BroadcastContent>) -> Value {
    let content = content.cloned().unwrap_or_default();
    let given = |text: String| Some(text).filter(|text| !text.is_empty());
    let fields = json!({
        "title": given(content.title),
        "audience": content.audience,
        "everyone": content.everyone,
        "tag": given(content.tag),
        "exclude": content.exclude,
        "resend_of": given(content.resend_of),
        "resend_to_non_clickers": content.resend_to_non_clickers,
        "exclude_buyers_since_original": content.exclude_buyers_since_original,
        "exclude_buyers_days": Some(content.exclude_buyers_days).filter(|days| *days > 0),
        "template": content.template,
        "topic": given(content.topic),
        "no_topic": content.no_topic,
        "at": given(content.at),
        "local": content.local,
        "once_per_address": content.once_per_address,
        "per_customer": content.per_customer,
        "email": given(content.email),
        "subject": given(content.subject),
        "utm_tags": content.utm_tags,
        "web_version": content.web_version,
        "send_until": given(content.send_until),
        "subject_test": content.subject_test.as_ref().map(subject_test::settings_json),
    });
    if let (Value::Object(own), Value::Object(fields)) = (&mut own, fields) {
        own.extend(fields);
    }
    own
}

fn exclusions_text(content: &v1::BroadcastContent) -> String {
    let mut excluded = content.exclude.clone();
    if content.exclude_buyers_since_original {
        excluded.push(format!("buyers since {} was sent", content.resend_of));
    }
    if content.exclude_buyers_days > 0 {
        excluded.push(format!("buyers of the last {}d", content.exclude_buyers_days));
    }
    excluded.join(", ")
}

/// The rows of a table that describe a broadcast's email and exclusions. Some are empty.
fn content_rows(content: &v1::BroadcastContent) -> [(&'static str, String); 7] {
    let text_if = |is_set: bool, text: &str| if is_set { text.to_owned() } else { String::new() };
    [
        ("excluded", exclusions_text(content)),
        ("template", content.template.clone()),
        ("email", text_if(!content.email.is_empty(), "its own")),
        ("subject", content.subject.clone()),
        ("UTM tags", text_if(content.utm_tags, "on")),
        ("topic", if content.no_topic { "none".to_owned() } else { content.topic.clone() }),
        ("shared addresses", text_if(content.per_customer, "one email per customer")),
    ]
}

/// A number of opens or clicks.
fn engagement_count_text(broadcast: &v1::Broadcast, count: u64) -> String {
    match broadcast.listed {
        None => String::new(),
        Some(_) if broadcast.untracked => "not tracked".to_owned(),
        Some(_) => show::count(count),
    }
}

fn web_version_text(web: &v1::BroadcastWebVersion) -> String {
    match web.url.as_str() {
        _ if web.taken_down => "taken down".to_owned(),
        "" => "on, without a page at present".to_owned(),
        url => url.to_owned(),
    }
}

fn to_json(broadcast: &v1::Broadcast) -> Value {
    let counts = broadcast.counts.unwrap_or_default();
    let web = broadcast.web_version.clone().unwrap_or_default();
    let own = json!({
        "name": broadcast.name,
        "state": state_name(broadcast),
        "note": broadcast.note,
        "time_zone": broadcast.time_zone,
        "at_most": broadcast.at_most,
        "journey": broadcast.journey,
        "actor": broadcast.actor,
        "created_at": json::time_to_json(Some(broadcast.created_at)),
        "starts_at": json::time_to_json(Some(broadcast.starts_at)),
        "ended_at": json::time_to_json(broadcast.ended_at),
        "listed": broadcast.listed,
        "entered": counts.entered,
        "waiting": counts.waiting,
        "sent": counts.sent,
        "sent_untracked": counts.sent_untracked,
        "skipped": counts.skipped,
        "time_passed": counts.time_passed,
        "failed": counts.failed,
        "opened": counts.opened,
        "clicked": counts.clicked,
        "unsubscribed": counts.unsubscribed,
        "bounced_later": counts.bounced_later,
        "complained": counts.complained,
        "missing_shards": broadcast.missing_shards,
        "untracked": broadcast.untracked,
        "web_version_url": Some(&web.url).filter(|url| !url.is_empty()),
        "web_version_taken_down": web.taken_down,
        "continues_at": json::time_to_json(broadcast.continues_at),
        "subject_test_result": broadcast.subject_test.as_ref().map(subject_test::result_json),
    });
    add_content_fields(own, Some(&effective_content(broadcast)))
}

fn draft_json(draft: &v1::BroadcastDraft) -> Value {
    let own = json!({
        "name": draft.name,
        "revision": draft.revision,
        "actor": draft.actor,
        "saved_at": json::time_to_json(Some(draft.saved_at)),
    });
    add_content_fields(own, draft.content.as_ref())
}

pub(super) fn draft(draft: &v1::BroadcastDraft, output: &mut Output) {
    if output.json() {
        return output.value(&draft_json(draft));
    }

    let content = draft.content.clone().unwrap_or_default();
    let mut rows = vec![("title", content.title.clone()), ("audience", recipients_text(&content))];
    rows.extend(content_rows(&content));
    rows.extend(content.web_version.then(|| ("web version", "on".to_owned())));
    rows.extend(
        content.subject_test.iter().map(|test| ("test", subject_test::describe_plan(test))),
    );
    rows.push((if content.local { "local time" } else { "time" }, content.at));
    rows.push(("send until", content.send_until));
    rows.push(("saved", format!("{} by {}", show::time(Some(draft.saved_at)), draft.actor)));

    let mut table = Table::new(&[("draft", Align::Left), (&draft.name, Align::Left)]);
    for (name, value) in rows.into_iter().filter(|(_, value)| !value.is_empty()) {
        table.row([name.to_owned(), value]);
    }
    output.data(table);
}

pub(super) fn drafts(drafts: &[v1::BroadcastDraft], output: &mut Output) {
    if output.json() {
        return output.value(&drafts.iter().map(draft_json).collect());
    }
    if drafts.is_empty() {
        return output.talk("no drafts");
    }

    let mut table =
        Table::new(&["draft", "audience", "saved", "by"].map(|name| (name, Align::Left)));
    for draft in drafts {
        table.row([
            draft.name.clone(),
            draft.content.as_ref().map(recipients_text).unwrap_or_default(),
            show::time(Some(draft.saved_at)),
            draft.actor.clone(),
        ]);
    }
    output.data(table);
}

pub(super) fn broadcast(broadcast: &v1::Broadcast, output: &mut Output) {
    output.warn_missing_shards(&broadcast.missing_shards);
    if output.json() {
        return output.value(&to_json(broadcast));
    }

    let mut table = Table::new(&[("broadcast", Align::Left), (&broadcast.name, Align::Left)]);
    let mut row = |name: &str, value: String| {
        if !value.is_empty() {
            table.row([name.to_owned(), value]);
        }
    };

    let content = broadcast.content.clone().unwrap_or_default();
    let zone = &broadcast.time_zone;
    let ceiling = show::count(broadcast.at_most);
    row("title", content.title.clone());
    row("state", state_name(broadcast));
    row("note", broadcast.note.clone());
    if broadcast.continues_at.is_some() {
        let time = show::time(broadcast.continues_at);
        row("continues", format!("{time}, when the relay's daily limit allows"));
    }
    row("audience", format!("{} (at most {ceiling})", recipients_text(&content)));
    for (name, value) in content_rows(&effective_content(broadcast)) {
        row(name, value);
    }
    row("web version", broadcast.web_version.as_ref().map(web_version_text).unwrap_or_default());
    if content.local {
        row("local time", format!("{} (by default in {zone})", content.at));
    }
    row("start", show::time(Some(broadcast.starts_at)));
    if broadcast.send_until.is_some() {
        row("send until", show::time(broadcast.send_until));
    }
    row("created by", broadcast.actor.clone());
    if broadcast.ended_at.is_some() {
        row("end", show::time(broadcast.ended_at));
    }

    if let Some(listed) = broadcast.listed {
        let counts = broadcast.counts.unwrap_or_default();
        let skipped = match counts.time_passed {
            0 => show::count(counts.skipped),
            late => format!(
                "{} ({} past their local time)",
                show::count(counts.skipped),
                show::count(late)
            ),
        };
        row("members", show::count(listed));
        row("waiting", show::count(counts.waiting));
        row("sent", show::count(counts.sent));
        row("skipped", skipped);
        row("failed", show::count(counts.failed));
        if counts.sent_untracked > 0 && !broadcast.untracked {
            row("tracked", show::count(counts.sent.saturating_sub(counts.sent_untracked)));
        }
        row("opened", engagement_count_text(broadcast, counts.opened));
        row("clicked", engagement_count_text(broadcast, counts.clicked));
        row("unsubscribed", show::count(counts.unsubscribed));
        row("bounced later", show::count(counts.bounced_later));
        row("complained", show::count(counts.complained));
    }

    output.data(table);
    if let Some((test, result)) = content.subject_test.as_ref().zip(broadcast.subject_test.as_ref())
    {
        output.data(subject_test::result_text(test, result, broadcast.ended_at.is_some()));
    }
}

pub(super) fn list(broadcasts: &[v1::Broadcast], output: &mut Output) {
    if let Some(first) = broadcasts.first() {
        output.warn_missing_shards(&first.missing_shards);
    }
    if output.json() {
        return output.value(&broadcasts.iter().map(to_json).collect());
    }
    if broadcasts.is_empty() {
        return output.talk("no broadcasts");
    }

    let mut table = Table::new(&[
        ("broadcast", Align::Left),
        ("state", Align::Left),
        ("audience", Align::Left),
        ("start", Align::Left),
        ("members", Align::Right),
        ("sent", Align::Right),
        ("opened", Align::Right),
        ("clicked", Align::Right),
        ("unsubscribed", Align::Right),
        ("title", Align::Left),
    ]);

    for broadcast in broadcasts {
        let counts = broadcast.counts.unwrap_or_default();
        // A broadcast has no counts before it starts, or if a restore has lost them.
        let count = |n| broadcast.listed.map(|_| show::count(n)).unwrap_or_default();
        table.row([
            broadcast.name.clone(),
            state_name(broadcast),
            broadcast.content.as_ref().map(recipients_text).unwrap_or_default(),
            show::time(Some(broadcast.starts_at)),
            broadcast.listed.map(show::count).unwrap_or_default(),
            count(counts.sent),
            engagement_count_text(broadcast, counts.opened),
            engagement_count_text(broadcast, counts.clicked),
            count(counts.unsubscribed),
            broadcast.content.as_ref().map(|content| content.title.clone()).unwrap_or_default(),
        ]);
    }
    output.data(table);
}
