//! Validates changes to a workspace's settings and quotas.

use crate::limits;
use jiff::tz::TimeZone;
use sojourn_email::template::brand;
use sojourn_engine::actions::email::utm::parse_site;
use sojourn_engine::actions::restrictions::{AllowedSenders, parse_attachment_host};
use sojourn_node_runtime::errors::invalid_field;
use sojourn_proto::v1;
use sojourn_proto::workspace_settings::Setting;
use tonic::Status;
use url::Url;

const MAX_ATTACHMENT_HOSTS: usize = 100;
const MAX_UTM_SITES: usize = 100;

/// Applies the settings that are present.
pub(super) fn apply(
    record: &mut v1::Workspace,
    settings: Option<&v1::WorkspaceSettings>,
) -> Result<(), Status> {
    let mut settings = settings.cloned().unwrap_or_default();
    for &setting in Setting::ALL {
        if setting.is_present(&settings) {
            normalise(setting, &mut settings, record)?;
            setting.write_to_workspace_if_present(&settings, record);
        }
    }
    Ok(())
}

/// Validates a setting that is present in `new`, and rewrites it in the form that is stored.
fn normalise(
    setting: Setting,
    new: &mut v1::WorkspaceSettings,
    current: &v1::Workspace,
) -> Result<(), Status> {
    match setting {
        // Pending actions and test data must never cross between a sandbox and production.
        Setting::Sandbox if new.sandbox() != current.sandbox => {
            let why = "this is fixed when a workspace is created; create another workspace and copy the journeys to it";
            return Err(invalid_field("settings.sandbox", why));
        }
        Setting::Title => new.title = Some(validate_line("settings.title", new.title())?),
        Setting::TimeZone => new.time_zone = Some(validate_time_zone(new.time_zone())?),
        Setting::Locale => new.locale = Some(validate_locale(new.locale().trim())?),
        Setting::Company => new.company = new.company.as_ref().map(validate_company).transpose()?,
        Setting::Brand => {
            new.brand =
                new.brand.as_ref().map(|given| validate_brand(given, current)).transpose()?;
        }
        Setting::AllowedOrigins => {
            let list = new.allowed_origins.get_or_insert_default();
            list.origins = validate_origins(&list.origins)?;
        }
        Setting::AttachmentHosts => {
            let list = new.attachment_hosts.get_or_insert_default();
            list.entries = validate_attachment_hosts(&list.entries)?;
        }
        Setting::UtmSites => {
            let list = new.utm_sites.get_or_insert_default();
            list.entries = validate_utm_sites(&list.entries)?;
        }
        Setting::Sandbox | Setting::RecordEverything | Setting::AuditReads => {}
    }
    Ok(())
}

/// Applies the quotas that are present.
pub(super) fn apply_quotas(
    quotas: &mut v1::Quotas,
    request: &v1::SetQuotasRequest,
) -> Result<(), Status> {
    #[rustfmt::skip]
    let each = [
        ("moves_per_day", &mut quotas.moves_per_day, request.moves_per_day),
        ("actions_per_day", &mut quotas.actions_per_day, request.actions_per_day),
        ("signals_per_second", &mut quotas.signals_per_second, request.signals_per_second),
        ("journeys", &mut quotas.journeys, request.journeys),
        ("people", &mut quotas.people, request.people),
    ];
    for (field, quota, new) in each {
        if new.is_some_and(|new| new > limits::MAX_QUOTA_VALUE) {
            let expected =
                format!("expected at most {}, or 0 for no limit", limits::MAX_QUOTA_VALUE);
            return Err(invalid_field(field, expected));
        }
        *quota = new.unwrap_or(*quota);
    }
    Ok(())
}

fn validate_line(field: &str, text: &str) -> Result<String, Status> {
    let text = text.trim();
    if text.len() > limits::MAX_WORKSPACE_TEXT_BYTES || text.chars().any(char::is_control) {
        let expected =
            format!("expected one line of at most {} bytes", limits::MAX_WORKSPACE_TEXT_BYTES);
        return Err(invalid_field(field, expected));
    }
    Ok(text.to_owned())
}

fn validate_time_zone(name: &str) -> Result<String, Status> {
    let zone = sojourn_journey::data::reading::parse_zone_name(name.trim()).ok();
    zone.as_ref().and_then(TimeZone::iana_name).map(str::to_owned).ok_or_else(|| {
        let expected = "expected an IANA time zone, such as Europe/Amsterdam or UTC";
        invalid_field("settings.time_zone", expected)
    })
}

/// Accepts a language with an optional script and region, which every browser can format with.
fn validate_locale(tag: &str) -> Result<String, Status> {
    let letters = |part: &str, lengths: &[usize]| {
        lengths.contains(&part.len()) && part.bytes().all(|b| b.is_ascii_alphabetic())
    };
    let is_region = |part: &str| {
        letters(part, &[2]) || (part.len() == 3 && part.bytes().all(|b| b.is_ascii_digit()))
    };
    let mut parts = tag.split('-').peekable();
    let has_language = parts.next().is_some_and(|part| letters(part, &[2, 3]));
    parts.next_if(|part| letters(part, &[4]));
    parts.next_if(|part| is_region(part));
    if tag.is_empty() || (has_language && parts.next().is_none()) {
        return Ok(tag.to_owned());
    }
    let expected = "expected a language tag, such as en-GB or de";
    Err(invalid_field("settings.locale", expected))
}

fn validate_company(details: &v1::Company) -> Result<v1::Company, Status> {
    let lines = details
        .address
        .trim()
        .lines()
        .map(|text| validate_line("settings.company.address", text))
        .collect::<Result<Vec<_>, _>>()?;
    if lines.len() > limits::MAX_ADDRESS_LINES {
        let expected = format!("expected at most {} lines", limits::MAX_ADDRESS_LINES);
        return Err(invalid_field("settings.company.address", expected));
    }

    let company = v1::Company {
        name: validate_line("settings.company.name", &details.name)?,
        address: lines.join("\n"),
        email: validate_line("settings.company.email", &details.email)?,
        phone: validate_line("settings.company.phone", &details.phone)?,
        website: validate_line("settings.company.website", &details.website)?,
    };

    let is_address = |(user, domain): (&str, &str)| !user.is_empty() && !domain.is_empty();
    if !company.email.is_empty() && !company.email.split_once('@').is_some_and(is_address) {
        let expected = "expected an email address, such as hello@example.com";
        return Err(invalid_field("settings.company.email", expected));
    }
    if !company.website.is_empty() && parse_web_url(&company.website).is_none() {
        let expected = "expected a URL that starts with https:// or http://";
        return Err(invalid_field("settings.company.website", expected));
    }
    Ok(company)
}

fn validate_brand(given: &v1::Brand, current: &v1::Workspace) -> Result<v1::Brand, Status> {
    let mut valid = brand::validate(given).map_err(|invalid| {
        invalid_field(&format!("settings.brand.{}", invalid.field), invalid.why)
    })?;
    // Clients from before the privacy link send a whole brand without it.
    if given.privacy_url.is_none() {
        valid.privacy_url = current.brand.as_ref().and_then(|old| old.privacy_url.clone());
    }

    let sender = &valid.sender_address;
    let is_changed = current.brand.as_ref().is_none_or(|old| old.sender_address != *sender);
    if is_changed
        && !sender.is_empty()
        && AllowedSenders::for_workspace(current).check(sender).is_err()
    {
        let why = format!(
            "the workspace may not send email from {sender}; ask a cluster administrator to allow it"
        );
        return Err(invalid_field("settings.brand.sender_address", why));
    }
    Ok(valid)
}

fn parse_web_url(text: &str) -> Option<Url> {
    let url = Url::parse(text).ok()?;
    matches!(url.scheme(), "http" | "https").then_some(url)
}

/// Normalises origins to the form in which browsers send them, and removes duplicates.
fn validate_origins(given: &[String]) -> Result<Vec<String>, Status> {
    const FIELD: &str = "settings.allowed_origins";
    if given.len() > limits::MAX_ORIGINS_PER_WORKSPACE {
        let expected = format!("expected at most {} origins", limits::MAX_ORIGINS_PER_WORKSPACE);
        return Err(invalid_field(FIELD, expected));
    }
    let mut origins = Vec::new();
    for text in given {
        let text = validate_line(FIELD, text)?;
        let origin = parse_origin(&text).ok_or_else(|| {
            let why = format!(
                "{text:?} is not an origin: expected a scheme and host without a path or wildcard, such as \
                 https://shop.example, or just * for every website"
            );
            invalid_field(FIELD, why)
        })?;
        if !origins.contains(&origin) {
            origins.push(origin);
        }
    }
    Ok(origins)
}

fn parse_origin(text: &str) -> Option<String> {
    if text == "*" {
        return Some(text.to_owned());
    }
    let url = parse_web_url(text).filter(|_| !text.contains('*'))?;
    let origin = url.origin().ascii_serialization();
    (url.as_str() == format!("{origin}/")).then_some(origin)
}

/// Normalises attachment hosts and removes duplicates. A pasted origin stands for its host.
fn validate_attachment_hosts(given: &[String]) -> Result<Vec<String>, Status> {
    const FIELD: &str = "settings.attachment_hosts";
    if given.len() > MAX_ATTACHMENT_HOSTS {
        return Err(invalid_field(FIELD, format!("expected at most {MAX_ATTACHMENT_HOSTS} hosts")));
    }

    let mut hosts = Vec::new();
    for text in given {
        let text = validate_line(FIELD, text)?;
        let without_scheme = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"));
        let host = parse_attachment_host(without_scheme.unwrap_or(&text).trim_end_matches('/'))
            .map_err(|why| invalid_field(FIELD, format!("{text:?} is not a valid host: {why}")))?
            .to_string();
        if !hosts.contains(&host) {
            hosts.push(host);
        }
    }
    Ok(hosts)
}

/// Normalises the sites whose links get UTM tags, and removes duplicates.
fn validate_utm_sites(given: &[String]) -> Result<Vec<String>, Status> {
    const FIELD: &str = "settings.utm_sites";
    if given.len() > MAX_UTM_SITES {
        return Err(invalid_field(FIELD, format!("expected at most {MAX_UTM_SITES} sites")));
    }

    let mut sites = Vec::new();
    for text in given {
        let text = validate_line(FIELD, text)?;
        let site = parse_site(&text).ok_or_else(|| {
            let why = format!(
                "{text:?} is not a website: expected a domain without a path, such as shop.example"
            );
            invalid_field(FIELD, why)
        })?;
        if !sites.contains(&site) {
            sites.push(site);
        }
    }
    Ok(sites)
}
