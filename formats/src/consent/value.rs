//! Classifies the values of a column, whatever its heading.

use crate::cells::is_error_or_uncalculated;
use crate::mapping::{DateOrder, Mapping};
use crate::values::{fold, squash};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use sojourn_proto::v1::SuppressionReason;
use std::collections::HashMap;
use std::sync::LazyLock;

/// Longer values are free text.
const MAX_VALUE_BYTES: usize = 2_000;
/// The fewest digits in a date. Spreadsheets' serial dates have five.
const MIN_DATE_DIGITS: usize = 5;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Meaning {
    Blank,
    Yes,
    No,
    Date,
    Subscribed,
    /// Means subscribed in a consent column, but is common elsewhere too.
    Active,
    /// In Sojourn's own export, someone who can be contacted. Elsewhere it may mean no consent.
    NotAsked,
    /// A vendor's word for someone who has never been asked, or has never answered.
    NeverSubscribed,
    /// Means never subscribed in a consent column, but is common elsewhere too.
    Transactional,
    /// Either never subscribed or unsubscribed.
    NotConsented,
    /// Means no consent in a consent column, but is common elsewhere too.
    Pending,
    Unsubscribed,
    /// An opt-out, or the name of a page or button.
    Unsubscribe,
    /// Means an opt-out in a consent column, but is common elsewhere too.
    Refused,
    /// Text that mentions an opt-out, such as "asked to unsubscribe".
    Mention,
    Bounced,
    Complained,
    Manual,
    /// The status of an order, a payment or a paid subscription.
    Commercial,
    /// A commercial status in an event log, but some mailing lists use it for people who have
    /// unsubscribed.
    Cancelled,
    /// A spreadsheet's error or uncalculated formula. It is not understood, but says nothing about
    /// the column's subject.
    Unavailable,
    Unknown,
}

/// Values in lower case, without accents, spaces or punctuation.
#[rustfmt::skip]
const VOCABULARY: &[(Meaning, &str)] = &[
    (Meaning::Blank, "null nil none na nan nat undefined notset novalue"),
    (Meaning::Yes, "true t yes y x on checked wahr ja j vrai oui si sim verdadero verdadeiro vero waar sant tak да истина はい 是"),
    (Meaning::No, "false f no n off unchecked falsch nein faux non nao falso nee onwaar nej nei falskt nie нет ложь いいえ 否"),
    (Meaning::Subscribed, "subscribed resubscribed optedin consented marketingcontact notoptedout notunsubscribed notsuppressed \
        abonniert eingewilligt abonne abonnee suscrito suscrita subscrito geabonneerd подписан"),
    (Meaning::Active, "active subscribe subscriber optin singleoptin doubleoptin confirmedoptin confirmed granted given accepted \
        agreed allowed enabled explicit express implied valid verified ok aktiv angemeldet bestatigt erteilt actif inscrit inscrite activo \
        alta ativo inscrito attivo iscritto actief aangemeld ingeschreven"),
    (Meaning::NeverSubscribed, "neversubscribed notsubscribed nonsubscribed neveroptedin"),
    (Meaning::Transactional, "transactional"),
    (Meaning::NotConsented, "notoptedin noconsent notconsented \
        nonmarketingcontact nichtabonniert keineeinwilligung nonabonne nosuscrito nietgeabonneerd"),
    (Meaning::Pending, "pending unconfirmed notconfirmed pendingconfirmation awaitingconfirmation archived inactive \
        redacted deleted never notgiven ausstehend unbestatigt inaktiv enattente noninscrit pendiente pendente inattesa"),
    (Meaning::Unsubscribed, "unsubscribed unsubbed optedout donotemail donotcontact donotmail usersuppressed consentwithdrawn \
        consentrevoked abgemeldet abbestellt ausgetragen desabonne desabonnee desinscrit desinscrite desuscrito desuscrita \
        dadodebaja dadadebaja descadastrado desinscrito disiscritto disiscritta afgemeld uitgeschreven avregistrerad afmeldt \
        wypisany отписан отписался 配信停止 已退订"),
    (Meaning::Unsubscribe, "unsubscribe unsub optout globalunsubscribe groupunsubscribe dnc suppressed blacklisted blocklisted \
        nomarketing nonewsletter 退订"),
    (Meaning::Refused, "stop stopped blocked denied declined refused rejected revoked withdrawn disabled notallowed donotallow \
        widerrufen abgelehnt gesperrt refuse baja"),
    (Meaning::Bounced, "bounce bounced hardbounce hardbounced cleaned invalid invalidemail undeliverable unzustellbar bereinigt \
        nettoye rebotado"),
    (Meaning::Complained, "complaint complained spam spamreport spamcomplaint markedasspam junk abuse"),
    (Meaning::NotAsked, "notasked"),
    (Meaning::Manual, "manual manualsuppression"),
    (Meaning::Commercial, "paid unpaid refunded shipped fulfilled cleared trial trialing intrial pastdue overdue \
        churned expired incomplete nonrenewing free"),
    (Meaning::Cancelled, "canceled cancelled"),
];

const OPT_OUT_STEMS: [&str; 7] =
    ["unsubscrib", "optout", "optedout", "donotcontact", "donotemail", "dontcontact", "dontemail"];

static MEANINGS_BY_WORD: LazyLock<HashMap<&str, Meaning>> = LazyLock::new(|| {
    VOCABULARY
        .iter()
        .flat_map(|(word, texts)| texts.split_whitespace().map(|text| (text, *word)))
        .collect()
});

impl Meaning {
    pub fn classify(text: &str) -> Meaning {
        match text {
            "" | "-" | "--" | "–" | "—" | "[]" | "{}" => return Meaning::Blank,
            "1" | "1.0" | "1,0" | "1.00" | "1,00" | "✓" | "✔" | "☑" | "✅" => {
                return Meaning::Yes;
            }
            "0" | "0.0" | "0,0" | "0.00" | "0,00" | "☐" => return Meaning::No,
            _ if is_error_or_uncalculated(text) => return Meaning::Unavailable,
            _ => {}
        }

        // Matching ignores punctuation, so rule out values such as `=TRUE`, `/unsubscribe` and
        // `yes?` first.
        if text.len() > MAX_VALUE_BYTES
            || text.starts_with(['#', '=', '/', '!'])
            || text.ends_with('?')
        {
            return Meaning::Unknown;
        }
        // Databases write these dates for "never".
        if ["0000-00-00", "0001-01-01", "1970-01-01"].iter().any(|zero| text.starts_with(zero)) {
            return Meaning::Blank;
        }
        if is_date(text) {
            return Meaning::Date;
        }

        let in_list = || {
            // In `{"unsubscribed": false}`, the word is only a key.
            text.split([',', ';', '|'])
                .filter_map(|item| item.rsplit("\":").next())
                .filter_map(look_up_meaning)
                .find(|word| word.suppression_reason().is_some())
        };
        let is_list = text.contains([',', ';', '|', '[']);
        let squashed = squash(&fold(text));
        let is_mention = || {
            OPT_OUT_STEMS.iter().any(|stem| squashed.contains(stem))
                && !text.contains('@')
                && !text.contains("://")
        };

        let word =
            MEANINGS_BY_WORD.get(squashed.as_str()).copied().or_else(|| is_list.then(in_list)?);
        word.or_else(|| is_mention().then_some(Meaning::Mention)).unwrap_or(Meaning::Unknown)
    }

    /// The suppression reason that this word implies, if any.
    pub fn suppression_reason(self) -> Option<SuppressionReason> {
        match self {
            Meaning::Unsubscribed | Meaning::Unsubscribe => Some(SuppressionReason::Unsubscribed),
            Meaning::Bounced => Some(SuppressionReason::HardBounce),
            Meaning::Complained => Some(SuppressionReason::Complaint),
            _ => None,
        }
    }
}

/// Rules out [`Meaning::Unsubscribed`] for most texts, much faster than [`Meaning::classify`].
pub(super) fn may_be_unsubscribed(text: &str) -> bool {
    fn prefix_key(text: &str) -> u32 {
        let letters = text.bytes().filter(u8::is_ascii_alphanumeric).take(4);
        letters.fold(0, |start, b| (start << 8) | u32::from(b.to_ascii_lowercase()))
    }
    static UNSUBSCRIBED_PREFIXES: LazyLock<Vec<u32>> = LazyLock::new(|| {
        MEANINGS_BY_WORD
            .iter()
            .filter(|(_, word)| **word == Meaning::Unsubscribed)
            .map(|(text, _)| prefix_key(text))
            .collect()
    });
    !text.is_ascii()
        || text.contains('"')
        || text.split([',', ';', '|']).any(|item| UNSUBSCRIBED_PREFIXES.contains(&prefix_key(item)))
}

fn look_up_meaning(text: &str) -> Option<Meaning> {
    MEANINGS_BY_WORD.get(squash(&fold(text)).as_str()).copied()
}

fn is_date(text: &str) -> bool {
    let digits = text.bytes().filter(u8::is_ascii_digit).count();
    let is_numeric =
        || text.bytes().all(|b| matches!(b, b'0'..=b'9' | b' ' | b'+'..=b'/' | b':' | b'T' | b'Z'));
    let is_short_date = digits == MIN_DATE_DIGITS - 1 && text.matches(['/', '.']).count() == 2;
    (digits >= MIN_DATE_DIGITS || is_short_date)
        && (is_numeric() || parse_latest_possible_time(text).is_some())
}

/// Parses the time in a cell. If the order of day and month is ambiguous, returns the later time,
/// so that older consent cannot override an opt-out.
pub(crate) fn parse_latest_possible_time(text: &str) -> Option<Timestamp> {
    let readings = [DateOrder::Day, DateOrder::Month].map(|order| {
        let mapping =
            Mapping { zone: Some(TimeZone::UTC), date_order: Some(order), ..Mapping::default() };
        mapping.parse_time("", text).ok()
    });
    readings.into_iter().flatten().max()
}
