//! Prints alerts and their settings.

use crate::table::{Align, Table};
use crate::{Output, json, show};
use serde_json::{Value, json};
use sojourn_journey::data::time::Span;
use sojourn_proto::v1::{
    Alert, AlertKind, AlertNotification, AlertRecipient, AlertRule, AlertSettingsResponse,
};

/// Turns `ALERT_KIND_STALLED` into `stalled`.
fn enum_suffix(name: &str) -> String {
    name.rsplit('_').next().unwrap_or(name).to_lowercase()
}

fn state_name(alert: &Alert) -> &'static str {
    match (alert.resolved_at, alert.recovering) {
        (Some(_), _) => "resolved",
        (None, true) => "recovering",
        (None, false) => "firing",
    }
}

fn duration_text(seconds: u64) -> String {
    Span::from_seconds(seconds.cast_signed()).to_string()
}

fn non_zero(number: u64) -> Option<u64> {
    (number > 0).then_some(number)
}

fn left_aligned_table<const N: usize>(titles: [&str; N]) -> Table {
    Table::new(&titles.map(|title| (title, Align::Left)))
}

fn recipient_text(to: &AlertRecipient) -> String {
    if to.endpoint.is_empty() {
        return to.email.clone();
    }
    let inputs: String =
        to.inputs.iter().map(|(name, value)| format!(" {name}={value:?}")).collect();
    let text = format!("endpoint {} {}{inputs}", to.endpoint, to.operation);
    text.trim_end().to_owned()
}

fn recipient_json(to: &AlertRecipient) -> Value {
    if to.endpoint.is_empty() {
        json!({ "email": to.email })
    } else {
        json!({ "endpoint": to.endpoint, "operation": to.operation, "inputs": to.inputs })
    }
}

fn notification_json(one: &AlertNotification) -> Value {
    json!({
        "recipient": one.recipient.as_ref().map(recipient_json), "resolved": one.resolved,
        "state": enum_suffix(one.state().as_str_name()), "attempts": one.attempts, "at": json::time_to_json(Some(one.at)),
        "error": one.error,
    })
}

fn alert_json(alert: &Alert) -> Value {
    json!({
        "id": alert.id, "kind": enum_suffix(alert.kind().as_str_name()), "subject": alert.subject, "state": state_name(alert),
        "title": alert.title, "description": alert.description, "count": alert.count, "peak": alert.peak,
        "threshold": non_zero(alert.threshold), "period_seconds": non_zero(alert.period_seconds),
        "last_signal": json::time_to_json(alert.last_signal), "fired_at": json::time_to_json(Some(alert.fired_at)),
        "resolved_at": json::time_to_json(alert.resolved_at),
        "notifications": alert.notifications.iter().map(notification_json).collect::<Value>(),
    })
}

fn rule_json(rule: &AlertRule) -> Value {
    json!({
        "kind": enum_suffix(rule.kind().as_str_name()), "subject": rule.subject, "disabled": rule.disabled,
        "threshold": non_zero(rule.threshold), "period_seconds": non_zero(rule.period_seconds),
    })
}

pub(super) fn list(alerts: &[Alert], output: &mut Output) {
    if output.json() {
        return output.value(&alerts.iter().map(alert_json).collect());
    }
    if alerts.is_empty() {
        return output.talk("no alerts");
    }
    let mut rows = left_aligned_table(["id", "state", "kind", "subject", "fired", "description"]);
    for alert in alerts {
        rows.row([
            alert.id.to_string(),
            state_name(alert).to_owned(),
            enum_suffix(alert.kind().as_str_name()),
            alert.subject.clone(),
            show::time(Some(alert.fired_at)),
            alert.description.clone(),
        ]);
    }
    output.data(rows);
}

pub(super) fn alert(alert: &Alert, output: &mut Output) {
    if output.json() {
        return output.value(&alert_json(alert));
    }
    output.data(format_args!(
        "{}\n{}\n\nstate     {}\nfired     {}\nresolved  {}",
        alert.title,
        alert.description,
        state_name(alert),
        show::time(Some(alert.fired_at)),
        show::time(alert.resolved_at),
    ));
    let mut rows = left_aligned_table(["notification", "recipient", "state", "attempts", "error"]);
    for one in &alert.notifications {
        rows.row([
            (if one.resolved { "resolved" } else { "fired" }).to_owned(),
            one.recipient.as_ref().map(recipient_text).unwrap_or_default(),
            enum_suffix(one.state().as_str_name()),
            one.attempts.to_string(),
            one.error.clone(),
        ]);
    }
    if !rows.is_empty() {
        output.data(format_args!("\n{rows}"));
    }
}

pub(super) fn notifications(all: &[AlertNotification], output: &mut Output) {
    if output.json() {
        return output.value(&all.iter().map(notification_json).collect());
    }
    let mut rows = left_aligned_table(["recipient", "result", "error"]);
    for one in all {
        rows.row([
            one.recipient.as_ref().map(recipient_text).unwrap_or_default(),
            enum_suffix(one.state().as_str_name()),
            one.error.clone(),
        ]);
    }
    output.data(rows);
}

pub(super) fn settings(response: &AlertSettingsResponse, output: &mut Output) {
    let own = response.settings.clone().unwrap_or_default();
    let defaults = response.defaults.clone().unwrap_or_default();
    let fire = own.fire_after_seconds.or(defaults.fire_after_seconds);
    let resolve = own.resolve_after_seconds.or(defaults.resolve_after_seconds);

    if output.json() {
        let signals = response.signals.iter().map(|signal| {
            json!({
                "type": signal.r#type, "last_seen": json::time_to_json(signal.last_seen),
                "period_seconds": non_zero(signal.period_seconds), "learned": signal.learned,
            })
        });
        return output.value(&json!({
            "rules": own.rules.iter().map(rule_json).collect::<Value>(),
            "default_rules": defaults.rules.iter().map(rule_json).collect::<Value>(),
            "recipients": own.recipients.iter().map(recipient_json).collect::<Value>(),
            "fire_after_seconds": fire, "resolve_after_seconds": resolve,
            "signals": signals.collect::<Value>(), "revision": own.revision,
        }));
    }

    let mut rules = left_aligned_table(["kind", "subject", "threshold", "period", "state"]);
    for default in &defaults.rules {
        let (general, specific): (Vec<_>, Vec<_>) = own
            .rules
            .iter()
            .filter(|rule| rule.kind == default.kind)
            .partition(|r| r.subject.is_empty());
        let mut all = general.first().map_or(default, |rule| *rule).clone();
        all.threshold = non_zero(all.threshold).unwrap_or(default.threshold);
        all.period_seconds = non_zero(all.period_seconds).unwrap_or(default.period_seconds);

        for rule in [&all].into_iter().chain(specific) {
            let is_general = rule.subject.is_empty();
            let is_learned = is_general && rule.kind() == AlertKind::Silence;
            let no_period = if is_learned { "learned" } else { "-" };
            rules.row([
                enum_suffix(rule.kind().as_str_name()),
                (if is_general { "(all)" } else { &rule.subject }).to_owned(),
                non_zero(rule.threshold).map_or("-".to_owned(), show::count),
                non_zero(rule.period_seconds).map_or(no_period.to_owned(), duration_text),
                (if rule.disabled { "off" } else { "on" }).to_owned(),
            ]);
        }
    }

    let recipients: Vec<_> = own.recipients.iter().map(recipient_text).collect();
    output.data(format_args!(
        "{rules}\n\nAlerts fire after {} and resolve after {}.\nRecipients: {}",
        duration_text(fire.unwrap_or(0).into()),
        duration_text(resolve.unwrap_or(0).into()),
        if recipients.is_empty() { "none".to_owned() } else { recipients.join(", ") },
    ));

    let mut signals = left_aligned_table(["signal type", "last seen", "allowed silence"]);
    for signal in &response.signals {
        let period = match (signal.period_seconds, signal.learned) {
            (0, _) => "not expected yet".to_owned(),
            (seconds, true) => format!("{} (learned)", duration_text(seconds)),
            (seconds, false) => duration_text(seconds),
        };
        signals.row([signal.r#type.clone(), show::time(signal.last_seen), period]);
    }
    if !signals.is_empty() {
        output.data(format_args!("\n{signals}"));
    }
}
