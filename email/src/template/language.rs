//! Language variants: `welcome.de` is the German variant of `welcome`.

use sojourn_journey::language::template::language::normalize;

/// Languages that are written from right to left, unless the tag names another script.
const RIGHT_TO_LEFT_LANGUAGES: [&str; 13] =
    ["ar", "arc", "ckb", "dv", "fa", "he", "iw", "ks", "ps", "sd", "ug", "ur", "yi"];
const RIGHT_TO_LEFT_SCRIPTS: [&str; 6] = ["Adlm", "Arab", "Hebr", "Nkoo", "Syrc", "Thaa"];

const NATIVE_NAMES: &[(&str, &str)] = &[
    ("ar", "العربية"),
    ("bg", "Български"),
    ("ca", "Català"),
    ("cs", "Čeština"),
    ("da", "Dansk"),
    ("de", "Deutsch"),
    ("el", "Ελληνικά"),
    ("en", "English"),
    ("es", "Español"),
    ("et", "Eesti"),
    ("fa", "فارسی"),
    ("fi", "Suomi"),
    ("fr", "Français"),
    ("he", "עברית"),
    ("hi", "हिन्दी"),
    ("hr", "Hrvatski"),
    ("hu", "Magyar"),
    ("id", "Bahasa Indonesia"),
    ("it", "Italiano"),
    ("ja", "日本語"),
    ("ko", "한국어"),
    ("lt", "Lietuvių"),
    ("lv", "Latviešu"),
    ("nb", "Norsk"),
    ("nl", "Nederlands"),
    ("no", "Norsk"),
    ("pl", "Polski"),
    ("pt", "Português"),
    ("ro", "Română"),
    ("ru", "Русский"),
    ("sk", "Slovenčina"),
    ("sl", "Slovenščina"),
    ("sv", "Svenska"),
    ("th", "ไทย"),
    ("tr", "Türkçe"),
    ("uk", "Українська"),
    ("vi", "Tiếng Việt"),
    ("zh", "中文"),
];

/// The name of a tag's language in that language, if it is a common one.
pub fn native_language_name(tag: &str) -> Option<&'static str> {
    let found = NATIVE_NAMES.iter().find(|(language, _)| *language == primary_subtag(tag));
    found.map(|(_, name)| *name)
}

/// Splits a name such as `welcome.de` into the base name and the language tag.
pub fn split_name(name: &str) -> (&str, Option<&str>) {
    let split = name.split_once('.');
    split.map_or((name, None), |(default, tag)| (default, Some(tag)))
}

/// Normalises the language tag in a template's name, so that `welcome.pt_br` becomes
/// `welcome.pt-BR`. A name without a valid tag is unchanged.
pub fn normalise_template_name(name: &str) -> String {
    let (default, tag) = split_name(name);
    match tag.map(parse_language_tag) {
        Some(Ok(tag)) => format!("{default}.{tag}"),
        Some(Err(_)) | None => name.to_owned(),
    }
}

/// Parses a tag that an author wrote. Only its letter case and separators may differ from the
/// result.
///
/// # Errors
/// The text is not a language tag.
pub fn parse_language_tag(text: &str) -> Result<String, String> {
    let tag = normalize(text).filter(|tag| tag.eq_ignore_ascii_case(&text.replace('_', "-")));
    tag.ok_or_else(|| {
        let shown: String = text.chars().take(40).collect();
        format!("{shown:?} is not a valid language tag: expected one such as de or pt-BR")
    })
}

/// The language tags to try when choosing a template variant for a reader, best match first.
pub(super) fn fallback_tags(tag: &str) -> Vec<String> {
    let parts: Vec<&str> = tag.split('-').collect();
    let mut all = vec![tag.to_owned()];
    if let [language, script, region, ..] = parts[..] {
        all.extend([script, region].map(|part| format!("{language}-{part}")));
    }
    let same_script = chinese_script(tag).unwrap_or_default();
    all.extend(same_script.iter().map(|part| format!("zh-{part}")));
    all.push(primary_subtag(tag).to_owned());
    all
}

/// The script of a Chinese tag, followed by the regions that use it.
fn chinese_script(tag: &str) -> Option<&'static [&'static str]> {
    const SCRIPTS: [&[&str]; 2] = [&["Hant", "TW", "HK", "MO"], &["Hans", "CN", "SG"]];
    let part = tag.strip_prefix("zh-")?.split('-').next()?;
    SCRIPTS.into_iter().find(|script| script.contains(&part))
}

fn script(tag: &str) -> Option<&str> {
    tag.split('-').nth(1).filter(|part| part.len() == 4).or_else(|| Some(chinese_script(tag)?[0]))
}

/// Whether two tags are variants of one language, such as `fr-FR` and `fr-BE`. Tags with different
/// scripts are not.
pub(super) fn are_variants_of_same_language(a: &str, b: &str) -> bool {
    primary_subtag(a) == primary_subtag(b) && script(a).zip(script(b)).is_none_or(|(a, b)| a == b)
}

/// The language without its script and region.
pub(super) fn primary_subtag(tag: &str) -> &str {
    tag.split('-').next().unwrap_or(tag)
}

pub(super) fn is_right_to_left(tag: &str) -> bool {
    match script(tag) {
        Some(script) => RIGHT_TO_LEFT_SCRIPTS.contains(&script),
        None => RIGHT_TO_LEFT_LANGUAGES.contains(&primary_subtag(tag)),
    }
}
