//! Reads and writes the settings files: `workspace.yaml`, `identity.yaml`, `alerts.yaml`,
//! `titles.yaml` and `views.yaml`.

use super::yaml::{
    self, Fields, Parsed, Yaml, parse_boolean, parse_list, parse_positive_number, parse_text,
    parse_text_list, parse_text_with,
};
use sojourn_journey::data::time::Span;
use sojourn_journey::language::document::Node;
use sojourn_proto::v1::{self, AlertKind};
use sojourn_proto::workspace_settings::{Setting, SettingFieldMut};
use std::collections::BTreeMap;

/// Stands for a company or brand detail that the file leaves out, until [`fill_omitted_workspace_settings`] replaces it.
const OMITTED_PLACEHOLDER: &str = "\0";
const OMITTED_LOGO_WIDTH: u32 = u32::MAX;
const SECOND_MICROS: i64 = 1_000_000;
const ALERT_KIND_PREFIX: &str = "ALERT_KIND_";

pub(super) fn read_map(node: Node) -> Parsed<BTreeMap<String, String>> {
    yaml::parse_map(node, parse_text)
}

pub(super) fn write_map(map: &BTreeMap<String, String>) -> Yaml {
    Yaml::pairs(map)
}

pub(super) fn read_workspace(node: Node) -> Parsed<v1::WorkspaceSettings> {
    // The error for an unknown key lists the keys in the order in which they are read.
    let first = [Setting::AllowedOrigins, Setting::TimeZone, Setting::Locale, Setting::Company];
    let rest = Setting::all_in_workspace_file().filter(|setting| !first.contains(setting));

    Fields::read(node, |fields| {
        let mut settings = v1::WorkspaceSettings::default();
        for setting in first.into_iter().chain(rest) {
            let key = setting.key();
            match setting.field(&mut settings) {
                SettingFieldMut::Flag(value) => *value = fields.optional(key, parse_boolean)?,
                SettingFieldMut::Text(value) => *value = fields.optional(key, parse_text)?,
                SettingFieldMut::Company(value) => *value = fields.optional(key, read_company)?,
                SettingFieldMut::Brand(value) => *value = fields.optional(key, read_brand)?,
                SettingFieldMut::Origins(value) => *value = fields.optional(key, read_origins)?,
                SettingFieldMut::Hosts(value) => *value = fields.optional(key, read_hosts)?,
            }
        }
        Ok(settings)
    })
}

fn read_company(node: Node) -> Parsed<v1::Company> {
    Fields::read(node, |fields| {
        let mut line = |key: &'static str| -> Parsed<String> {
            let given = fields.optional(key, parse_text)?;
            Ok(given.unwrap_or_else(|| OMITTED_PLACEHOLDER.to_owned()))
        };
        Ok(v1::Company {
            name: line("name")?,
            address: line("address")?,
            email: line("email")?,
            phone: line("phone")?,
            website: line("website")?,
        })
    })
}

fn read_brand(node: Node) -> Parsed<v1::Brand> {
    let pixels = |node| {
        parse_text_with(node, |text| {
            text.parse::<u16>().map_err(|_| format!("{text:?} is not a number of pixels"))
        })
    };
    Fields::read(node, |fields| {
        if let Some(key) = ["colour", "background"].into_iter().find(|key| fields.is_blank(key)) {
            let message = format!(
                "`{key}` has no value; put the colour in quotes, because # starts a comment"
            );
            return Err(fields.error(message));
        }

        let logo_width = fields.optional("logo_width", pixels)?;
        let privacy_url = fields.optional("privacy_url", parse_text)?;
        let mut line = |key: &'static str| -> Parsed<String> {
            let given = fields.optional(key, parse_text)?;
            Ok(given.unwrap_or_else(|| OMITTED_PLACEHOLDER.to_owned()))
        };
        Ok(v1::Brand {
            logo: line("logo")?,
            logo_width: logo_width.map_or(OMITTED_LOGO_WIDTH, u32::from),
            colour: line("colour")?,
            background: line("background")?,
            font: line("font")?,
            sender_name: line("sender_name")?,
            sender_address: line("sender_address")?,
            reply_to: line("reply_to")?,
            privacy_url,
        })
    })
}

fn read_origins(node: Node) -> Parsed<v1::Origins> {
    Ok(v1::Origins { origins: parse_text_list(node)? })
}

fn read_hosts(node: Node) -> Parsed<v1::AllowList> {
    Ok(v1::AllowList { entries: parse_text_list(node)? })
}

/// Fills in what a file leaves out from the current settings.
pub(super) fn fill_omitted_workspace_settings(
    given: &mut v1::WorkspaceSettings,
    current: &v1::WorkspaceSettings,
) {
    for setting in Setting::all_in_workspace_file() {
        if !setting.is_present(given) {
            setting.copy(current, given);
        }
    }

    let old = current.company.clone().unwrap_or_default();
    let new = given.company.get_or_insert_with(|| old.clone());
    fill_omitted_fields([
        (&mut new.name, old.name),
        (&mut new.address, old.address),
        (&mut new.email, old.email),
        (&mut new.phone, old.phone),
        (&mut new.website, old.website),
    ]);

    let old = current.brand.clone().unwrap_or_default();
    let new = given.brand.get_or_insert_with(|| old.clone());
    if new.logo_width == OMITTED_LOGO_WIDTH {
        new.logo_width = old.logo_width;
    }
    // An empty URL is sent only to remove a saved one.
    if new.privacy_url.is_none() || (new.privacy_url().is_empty() && old.privacy_url.is_none()) {
        new.privacy_url = old.privacy_url;
    }
    fill_omitted_fields([
        (&mut new.logo, old.logo),
        (&mut new.colour, old.colour),
        (&mut new.background, old.background),
        (&mut new.font, old.font),
        (&mut new.sender_name, old.sender_name),
        (&mut new.sender_address, old.sender_address),
        (&mut new.reply_to, old.reply_to),
    ]);
}

fn fill_omitted_fields<'a>(details: impl IntoIterator<Item = (&'a mut String, String)>) {
    for (new, old) in details {
        if new.as_str() == OMITTED_PLACEHOLDER {
            *new = old;
        }
    }
}

/// Extracts the settings that belong in `workspace.yaml`.
pub(super) fn workspace_settings(workspace: v1::Workspace) -> v1::WorkspaceSettings {
    let mut settings = v1::WorkspaceSettings::default();
    for setting in Setting::all_in_workspace_file() {
        setting.read_from_workspace(&workspace, &mut settings);
    }
    settings
}

pub(super) fn write_workspace(settings: &v1::WorkspaceSettings) -> Yaml {
    let mut settings = settings.clone();
    let mut file = Yaml::map();
    for setting in Setting::all_in_workspace_file() {
        let key = setting.key();
        file = match setting.field(&mut settings) {
            SettingFieldMut::Flag(value) => {
                file.with_unless_default(key, value.unwrap_or_default())
            }
            SettingFieldMut::Text(value) => file.with_some(key, value.as_ref()),
            SettingFieldMut::Company(value) => {
                file.with_some(key, value.as_ref().map(write_company))
            }
            SettingFieldMut::Brand(value) => {
                file.with_some(key, value.as_ref().and_then(write_brand))
            }
            SettingFieldMut::Origins(value) => {
                file.with_some(key, value.as_ref().map(|list| &list.origins))
            }
            SettingFieldMut::Hosts(value) => {
                let hosts = value.as_ref().map(|list| &list.entries);
                file.with_some(key, hosts.filter(|hosts| !hosts.is_empty()))
            }
        };
    }
    file
}

fn write_company(company: &v1::Company) -> Yaml {
    Yaml::map()
        .with_some("name", Some(&company.name))
        .with_some("address", Some(&company.address))
        .with_some("email", Some(&company.email))
        .with_some("phone", Some(&company.phone))
        .with_some("website", Some(&company.website))
}

/// An empty brand is left out.
fn write_brand(brand: &v1::Brand) -> Option<Yaml> {
    (*brand != v1::Brand::default()).then(|| {
        Yaml::map()
            .with_some("logo", Some(&brand.logo))
            .with_some("logo_width", Some(Yaml::Plain(brand.logo_width.to_string())))
            .with_some("colour", Some(&brand.colour))
            .with_some("background", Some(&brand.background))
            .with_some("font", Some(&brand.font))
            .with_some("sender_name", Some(&brand.sender_name))
            .with_some("sender_address", Some(&brand.sender_address))
            .with_some("reply_to", Some(&brand.reply_to))
            .with_some("privacy_url", brand.privacy_url.as_ref())
    })
}

pub(super) fn read_identity(node: Node) -> Parsed<v1::IdentitySettings> {
    let identifier = |node| {
        parse_text_with(node, |text| {
            let (name, value) = crate::credentials::parse_assignment(text)?;
            Ok(v1::Identifier { name, value })
        })
    };
    Fields::read(node, |fields| {
        Ok(v1::IdentitySettings {
            names: fields.required("names", parse_text_list)?,
            shared: fields.or_default("shared", parse_text_list)?,
            ignored: fields.or_default("ignore", |node| parse_list(node, identifier))?,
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
    parse_text_with(node, crate::alert::parse_seconds)
}

fn write_seconds(seconds: u64) -> Yaml {
    let seconds = i64::try_from(seconds).unwrap_or(i64::MAX);
    Yaml::Plain(Span(seconds.saturating_mul(SECOND_MICROS)).to_string())
}

fn read_alert_rule(node: Node) -> Parsed<v1::AlertRule> {
    let kind = |text: &str| {
        let kind = AlertKind::from_str_name(&format!("{ALERT_KIND_PREFIX}{}", text.to_uppercase()));
        kind.ok_or_else(|| {
            format!("{text:?} is not a kind of alert: expected stalled, silence, failures, overrides, ceiling or late")
        })
    };
    let period = |node| parse_text_with(node, crate::alert::parse_period);
    Fields::read(node, |fields| {
        Ok(v1::AlertRule {
            kind: fields.required("kind", |node| parse_text_with(node, kind))?.into(),
            subject: fields.or_default("subject", parse_text)?,
            threshold: fields.or_default("threshold", parse_positive_number)?,
            period_seconds: fields.or_default("period", period)?.into(),
            disabled: fields.or_default("disabled", parse_boolean)?,
        })
    })
}

fn read_recipient(node: Node) -> Parsed<v1::AlertRecipient> {
    Fields::read(node, |fields| {
        Ok(v1::AlertRecipient {
            email: fields.or_default("email", parse_text)?,
            endpoint: fields.or_default("endpoint", parse_text)?,
            operation: fields.or_default("operation", parse_text)?,
            inputs: fields.or_default("inputs", read_map)?,
        })
    })
}

pub(super) fn read_alerts(node: Node) -> Parsed<v1::AlertSettings> {
    Fields::read(node, |fields| {
        Ok(v1::AlertSettings {
            fire_after_seconds: fields.optional("fire_after", read_seconds)?,
            resolve_after_seconds: fields.optional("resolve_after", read_seconds)?,
            rules: fields.or_default("rules", |node| parse_list(node, read_alert_rule))?,
            recipients: fields.or_default("recipients", |node| parse_list(node, read_recipient))?,
            revision: 0,
        })
    })
}

pub(super) fn write_alerts(settings: &v1::AlertSettings) -> Yaml {
    let rules = settings.rules.iter().map(|rule| {
        let kind = rule.kind().as_str_name().trim_start_matches(ALERT_KIND_PREFIX).to_lowercase();
        let period = Some(rule.period_seconds).filter(|seconds| *seconds > 0);
        Yaml::map()
            .with("kind", &kind)
            .with("subject", &rule.subject)
            .with_unless_default("threshold", rule.threshold)
            .with_some("period", period.map(write_seconds))
            .with_unless_default("disabled", rule.disabled)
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
