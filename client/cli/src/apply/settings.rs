//! Reads and writes the settings files: `workspace.yaml`, `identity.yaml`, `alerts.yaml`,
//! `titles.yaml` and `views.yaml`.

use super::yaml::{self, Fields, Parsed, Yaml, boolean, converted, list, positive, text, texts};
use sojourn_journey::data::time::Span;
use sojourn_journey::language::document::Node;
use sojourn_proto::v1::{self, AlertKind};
use std::collections::BTreeMap;

/// Stands for a company detail that the file leaves out, until [`complete_workspace`] replaces it.
const OMITTED: &str = "\0";
const SECOND_MICROS: i64 = 1_000_000;
const ALERT_KIND_PREFIX: &str = "ALERT_KIND_";

pub(super) fn read_map(node: Node) -> Parsed<BTreeMap<String, String>> {
    yaml::map(node, text)
}

pub(super) fn write_map(map: &BTreeMap<String, String>) -> Yaml {
    Yaml::pairs(map)
}

pub(super) fn read_workspace(node: Node) -> Parsed<v1::WorkspaceSettings> {
    let company = |node| {
        Fields::read(node, |fields| {
            let mut line = |key: &'static str| -> Parsed<String> {
                let given = fields.optional(key, text)?;
                Ok(given.unwrap_or_else(|| OMITTED.to_owned()))
            };
            Ok(v1::Company {
                name: line("name")?,
                address: line("address")?,
                email: line("email")?,
                phone: line("phone")?,
                website: line("website")?,
            })
        })
    };
    Fields::read(node, |fields| {
        let origins = fields.optional("allowed_origins", texts)?;
        Ok(v1::WorkspaceSettings {
            time_zone: fields.optional("time_zone", text)?,
            locale: fields.optional("locale", text)?,
            company: fields.optional("company", company)?,
            record_everything: fields.optional("record_everything", boolean)?,
            allowed_origins: origins.map(|origins| v1::Origins { origins }),
            ..Default::default()
        })
    })
}

/// Fills in what a file leaves out from the current settings.
pub(super) fn complete_workspace(
    given: &mut v1::WorkspaceSettings,
    current: &v1::WorkspaceSettings,
) {
    let current = current.clone();
    given.time_zone = given.time_zone.take().or(current.time_zone);
    given.record_everything = given.record_everything.or(current.record_everything);
    given.locale = given.locale.take().or(current.locale);
    given.allowed_origins = given.allowed_origins.take().or(current.allowed_origins);
    let old = current.company.unwrap_or_default();
    let new = given.company.get_or_insert_with(|| old.clone());
    for (new, old) in [
        (&mut new.name, old.name),
        (&mut new.address, old.address),
        (&mut new.email, old.email),
        (&mut new.phone, old.phone),
        (&mut new.website, old.website),
    ] {
        if new.as_str() == OMITTED {
            *new = old;
        }
    }
}

/// Extracts the settings that belong in `workspace.yaml`. The title, quotas and audit settings are
/// left out, because they should not be copied to another workspace along with the journeys.
pub(super) fn workspace_settings(workspace: v1::Workspace) -> v1::WorkspaceSettings {
    let origins = workspace.allowed_origins;
    v1::WorkspaceSettings {
        time_zone: Some(workspace.time_zone),
        locale: Some(workspace.locale),
        record_everything: Some(workspace.record_everything),
        company: Some(workspace.company.unwrap_or_default()),
        allowed_origins: Some(v1::Origins { origins }),
        ..Default::default()
    }
}

pub(super) fn write_workspace(settings: &v1::WorkspaceSettings) -> Yaml {
    let company = settings.company.as_ref().map(|company| {
        Yaml::map()
            .with_some("name", Some(&company.name))
            .with_some("address", Some(&company.address))
            .with_some("email", Some(&company.email))
            .with_some("phone", Some(&company.phone))
            .with_some("website", Some(&company.website))
    });
    let origins = settings.allowed_origins.as_ref();
    Yaml::map()
        .with_some("time_zone", settings.time_zone.as_ref())
        .with_some("locale", settings.locale.as_ref())
        .with_plain("record_everything", settings.record_everything())
        .with_some("company", company)
        .with_some("allowed_origins", origins.map(|list| &list.origins))
}

pub(super) fn read_identity(node: Node) -> Parsed<v1::IdentitySettings> {
    let identifier = |node| {
        converted(node, |text| {
            let (name, value) = crate::credentials::assignment(text)?;
            Ok(v1::Identifier { name, value })
        })
    };
    Fields::read(node, |fields| {
        Ok(v1::IdentitySettings {
            names: fields.required("names", texts)?,
            shared: fields.or_default("shared", texts)?,
            ignored: fields.or_default("ignore", |node| list(node, identifier))?,
        })
    })
}

pub(super) fn write_identity(settings: &v1::IdentitySettings) -> Yaml {
    let ignored =
        settings.ignored.iter().map(|one| Yaml::Text(format!("{}={}", one.name, one.value)));
    Yaml::map()
        .with("names", &settings.names)
        .with("shared", &settings.shared)
        .with("ignore", Yaml::List(ignored.collect()))
}

fn read_seconds(node: Node) -> Parsed<u32> {
    converted(node, crate::alert::seconds)
}

fn write_seconds(seconds: u64) -> Yaml {
    let seconds = i64::try_from(seconds).unwrap_or(i64::MAX);
    Yaml::Plain(Span(seconds.saturating_mul(SECOND_MICROS)).to_string())
}

fn read_rule(node: Node) -> Parsed<v1::AlertRule> {
    let kind = |text: &str| {
        let kind = AlertKind::from_str_name(&format!("{ALERT_KIND_PREFIX}{}", text.to_uppercase()));
        kind.ok_or_else(|| {
            format!("{text:?} is not a kind of alert: expected stalled, silence, failures, overrides, ceiling or late")
        })
    };
    let period = |node| converted(node, crate::alert::period);
    Fields::read(node, |fields| {
        Ok(v1::AlertRule {
            kind: fields.required("kind", |node| converted(node, kind))?.into(),
            subject: fields.or_default("subject", text)?,
            threshold: fields.or_default("threshold", positive)?,
            period_seconds: fields.or_default("period", period)?.into(),
            disabled: fields.or_default("disabled", boolean)?,
        })
    })
}

fn read_recipient(node: Node) -> Parsed<v1::AlertRecipient> {
    Fields::read(node, |fields| {
        Ok(v1::AlertRecipient {
            email: fields.or_default("email", text)?,
            endpoint: fields.or_default("endpoint", text)?,
            operation: fields.or_default("operation", text)?,
            inputs: fields.or_default("inputs", read_map)?,
        })
    })
}

pub(super) fn read_alerts(node: Node) -> Parsed<v1::AlertSettings> {
    Fields::read(node, |fields| {
        Ok(v1::AlertSettings {
            fire_after_seconds: fields.optional("fire_after", read_seconds)?,
            resolve_after_seconds: fields.optional("resolve_after", read_seconds)?,
            rules: fields.or_default("rules", |node| list(node, read_rule))?,
            recipients: fields.or_default("recipients", |node| list(node, read_recipient))?,
            revision: 0,
        })
    })
}

pub(super) fn write_alerts(settings: &v1::AlertSettings) -> Yaml {
    let rules = settings.rules.iter().map(|rule| {
        let kind = rule.kind().as_str_name();
        let kind = kind.trim_start_matches(ALERT_KIND_PREFIX).to_lowercase();
        let period = Some(rule.period_seconds).filter(|seconds| *seconds > 0);
        Yaml::map()
            .with("kind", &kind)
            .with("subject", &rule.subject)
            .with_plain("threshold", rule.threshold)
            .with_some("period", period.map(write_seconds))
            .with_plain("disabled", rule.disabled)
    });
    let recipients = settings.recipients.iter().map(|to| {
        Yaml::map()
            .with("email", &to.email)
            .with("endpoint", &to.endpoint)
            .with("operation", &to.operation)
            .with("inputs", write_map(&to.inputs))
    });
    let delay = |seconds: Option<u32>| seconds.map(|seconds| write_seconds(seconds.into()));
    Yaml::map()
        .with_some("fire_after", delay(settings.fire_after_seconds))
        .with_some("resolve_after", delay(settings.resolve_after_seconds))
        .with("rules", Yaml::List(rules.collect()))
        .with("recipients", Yaml::List(recipients.collect()))
}
