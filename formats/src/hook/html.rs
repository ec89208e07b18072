//! A hook document's `unescape`, for applications that store text as HTML.

use sojourn_journey::data::value::Value;
use std::collections::BTreeMap;

/// The maximum length of what stands between `&` and `;`.
const MAX_ENTITY_BYTES: usize = 10;
/// The names of the characters from U+00A0 to U+00FF, in order.
const LATIN_1_ENTITIES: &str = "nbsp iexcl cent pound curren yen brvbar sect uml copy ordf laquo not shy reg macr deg plusmn \
    sup2 sup3 acute micro para middot cedil sup1 ordm raquo frac14 frac12 frac34 iquest Agrave \
    Aacute Acirc Atilde Auml Aring AElig Ccedil Egrave Eacute Ecirc Euml Igrave Iacute Icirc \
    Iuml ETH Ntilde Ograve Oacute Ocirc Otilde Ouml times Oslash Ugrave Uacute Ucirc Uuml Yacute \
    THORN szlig agrave aacute acirc atilde auml aring aelig ccedil egrave eacute ecirc euml \
    igrave iacute icirc iuml eth ntilde ograve oacute ocirc otilde ouml divide oslash ugrave \
    uacute ucirc uuml yacute thorn yuml";
/// The other entities that occur in names. Rarer characters are written as numbers.
const OTHER_ENTITIES: &[(&str, char)] = &[
    ("apos", '\''),
    ("amp", '&'),
    ("lt", '<'),
    ("gt", '>'),
    ("quot", '"'),
    ("ndash", '–'),
    ("mdash", '—'),
    ("lsquo", '‘'),
    ("rsquo", '’'),
    ("sbquo", '‚'),
    ("ldquo", '“'),
    ("rdquo", '”'),
    ("bdquo", '„'),
    ("lsaquo", '‹'),
    ("rsaquo", '›'),
    ("hellip", '…'),
    ("bull", '•'),
    ("prime", '′'),
    ("Prime", '″'),
    ("trade", '™'),
    ("euro", '€'),
    ("OElig", 'Œ'),
    ("oelig", 'œ'),
    ("Scaron", 'Š'),
    ("scaron", 'š'),
    ("Yuml", 'Ÿ'),
    ("dagger", '†'),
    ("permil", '‰'),
    ("minus", '−'),
    ("larr", '←'),
    ("rarr", '→'),
    ("hearts", '♥'),
];

fn character_of(entity: &str) -> Option<char> {
    if let Some(number) = entity.strip_prefix('#') {
        let code = match number.strip_prefix(['x', 'X']) {
            Some(digits) => u32::from_str_radix(digits, 16).ok()?,
            None => number.parse().ok()?,
        };
        return char::from_u32(code).filter(|character| !character.is_control());
    }

    let latin_1 = LATIN_1_ENTITIES.split(' ').zip('\u{a0}'..='\u{ff}');
    let mut all = OTHER_ENTITIES.iter().copied().chain(latin_1);
    all.find(|(name, _)| *name == entity).map(|(_, character)| character)
}

/// Replaces entities such as `&amp;` with their characters. Any other `&` stays as it is.
pub(super) fn decode_entities(text: &str) -> String {
    let mut pieces = text.split('&');
    let mut decoded = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let entity = piece.split_once(';').filter(|(name, _)| name.len() <= MAX_ENTITY_BYTES);
        let known = entity.and_then(|(name, rest)| Some((character_of(name)?, rest)));
        let (character, rest) = known.unwrap_or(('&', piece));
        decoded.push(character);
        decoded.push_str(rest);
    }
    decoded
}

/// Decodes the text of the fields with these names, at any depth.
pub(super) fn decode_fields(fields: &mut BTreeMap<String, Value>, names: &[String]) {
    for (name, value) in fields {
        match value {
            Value::String(text) if names.contains(name) => *text = decode_entities(text),
            other => decode_nested_fields(other, names),
        }
    }
}

fn decode_nested_fields(value: &mut Value, names: &[String]) {
    match value {
        Value::Map(fields) => decode_fields(fields, names),
        Value::List(list) => list.iter_mut().for_each(|one| decode_nested_fields(one, names)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::decode_entities;

    #[test]
    fn entities_are_decoded_once_and_other_ampersands_stay() {
        for (text, expected) in [
            ("Salt &amp; Pepper &ndash; 2&quot;", "Salt & Pepper – 2\""),
            ("O&#039;Neil &#8211; &#x1F600;", "O'Neil – 😀"),
            ("Cr&egrave;me br&ucirc;l&eacute;e &yuml;", "Crème brûlée ÿ"),
            ("&amp;amp;", "&amp;"),
            ("R&D; AT&T &", "R&D; AT&T &"),
            ("a&#10;b &#xD800; &#;", "a&#10;b &#xD800; &#;"),
        ] {
            assert_eq!(decode_entities(text), expected);
        }
    }
}
