//! The flags that say what a broadcast sends, to whom and when.

use super::subject_test::SubjectTestArgs;
use crate::exit::CliError;
use clap::builder::NonEmptyStringValueParser;
use sojourn_proto::v1;
use std::path::{Path, PathBuf};

#[derive(Debug, clap::Args)]
pub(super) struct BroadcastContentArgs {
    /// Title for lists and reports, in any script; recipients don't see it
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// Audience to send to
    #[arg(long, value_name = "NAME")]
    audience: Option<String>,
    /// Send to all customers who have an email address
    #[arg(long, conflicts_with = "audience")]
    everyone: bool,
    /// Send to the customers who have this tag
    #[arg(long, conflicts_with_all = ["audience", "everyone"], value_parser = NonEmptyStringValueParser::new())]
    tag: Option<String>,
    /// Skip the members of this audience; can be repeated
    #[arg(long, value_name = "AUDIENCE")]
    exclude: Vec<String>,
    /// Send only to those who did not open this broadcast, by default with its audiences, email and
    /// topic
    #[arg(long, value_name = "BROADCAST", value_parser = NonEmptyStringValueParser::new())]
    resend_of: Option<String>,
    /// Resend to everyone who clicked no link in the original, even if they opened it
    #[arg(long)]
    non_clickers: bool,
    /// Skip those who have ordered in this many days or, with `since-original`, since the original
    /// of a resend was sent; can be repeated
    #[arg(long, value_name = "DAYS", value_parser = parse_buyer_period)]
    exclude_buyers: Vec<BuyerPeriod>,
    /// Email template
    #[arg(long, value_name = "NAME")]
    template: Option<String>,
    /// File with the broadcast's own email, written like a template
    #[arg(long, value_name = "FILE", conflicts_with = "template")]
    email: Option<PathBuf>,
    /// Subject to use instead of the email's
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    subject: Option<String>,
    #[command(flatten)]
    test: SubjectTestArgs,
    /// Add UTM tags to the email's web links
    #[arg(long)]
    utm_tags: bool,
    /// Publish the email as a web page, and add a "View in browser" link to it
    #[arg(long)]
    web_version: bool,
    /// Topic of the email; members who are not subscribed to it are skipped. A workspace with topics
    /// needs this or --no-topic
    #[arg(long, value_name = "NAME")]
    topic: Option<String>,
    /// Send to the members whatever their topics, unless they have left every topic
    #[arg(long, conflicts_with = "topic")]
    no_topic: bool,
    /// Date and time in the workspace's zone, such as 2027-01-05T09:00 [default: now]
    #[arg(long, value_name = "TIME")]
    at: Option<String>,
    /// Send at that time in each customer's own time zone
    #[arg(long, requires = "at")]
    local: bool,
    /// Date and time in the workspace's zone after which the rest is not sent
    #[arg(long, value_name = "TIME")]
    send_until: Option<String>,
    /// Send each member an email, even if they share an address, as for a notice about a contract
    #[arg(long)]
    per_customer: bool,
    /// Send only one email to members who share an address; the default, unless a draft or a resend's
    /// original says otherwise
    #[arg(long, conflicts_with = "per_customer")]
    once_per_address: bool,
}

#[derive(Clone, Copy, Debug)]
enum BuyerPeriod {
    SinceOriginal,
    Days(u32),
}

fn parse_buyer_period(text: &str) -> Result<BuyerPeriod, &'static str> {
    if text == "since-original" {
        return Ok(BuyerPeriod::SinceOriginal);
    }
    let days = text.strip_suffix('d').unwrap_or(text).parse();
    days.map(BuyerPeriod::Days).map_err(|_| "expected a number of days, or since-original")
}

impl BroadcastContentArgs {
    /// `base` with the choices that these flags make.
    pub fn apply_to(self, base: v1::BroadcastContent) -> Result<v1::BroadcastContent, CliError> {
        let mut content = base;
        if self.everyone || self.audience.is_some() || self.tag.is_some() {
            content.everyone = self.everyone;
            content.audience = self.audience.unwrap_or_default();
            content.tag = self.tag.unwrap_or_default();
        }
        if self.template.is_some() || self.email.is_some() {
            content.template = self.template.unwrap_or_default();
            content.email =
                self.email.as_deref().map(read_email_file).transpose()?.unwrap_or_default();
            content.subject.clear();
        }
        if self.no_topic || self.topic.is_some() {
            content.no_topic = self.no_topic;
            content.topic = self.topic.unwrap_or_default();
        }
        if self.per_customer || self.once_per_address {
            content.per_customer = self.per_customer;
            content.once_per_address = self.once_per_address;
        }
        if let Some(at) = self.at {
            content.at = at;
            content.local = self.local;
        }

        let kept_test = content.subject_test.take().filter(|_| self.subject.is_none());
        content.subject_test = self.test.apply_to(kept_test)?;
        if content.subject_test.is_some() {
            content.subject.clear();
        }

        for period in self.exclude_buyers {
            match period {
                BuyerPeriod::SinceOriginal => content.exclude_buyers_since_original = true,
                BuyerPeriod::Days(days) => content.exclude_buyers_days = days,
            }
        }
        content.exclude.extend(self.exclude);
        content.exclude.sort();
        content.exclude.dedup();
        Ok(v1::BroadcastContent {
            title: self.title.unwrap_or(content.title),
            resend_of: self.resend_of.unwrap_or(content.resend_of),
            resend_to_non_clickers: self.non_clickers || content.resend_to_non_clickers,
            subject: self.subject.unwrap_or(content.subject),
            send_until: self.send_until.unwrap_or(content.send_until),
            utm_tags: self.utm_tags || content.utm_tags,
            web_version: self.web_version || content.web_version,
            ..content
        })
    }
}

pub(super) fn read_email_file(file: &Path) -> Result<String, CliError> {
    let failure = |why: String| CliError::failure(format!("{}: {why}", file.display()));
    match sojourn_formats::read_text(file) {
        // A resend would take an empty email to mean the original's.
        Ok(text) if text.is_empty() => Err(failure("the file is empty".to_owned())),
        read => read.map_err(|error| failure(error.to_string())),
    }
}
