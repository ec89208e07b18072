//! Tells a request from a courtesy by its name.
//!
//! "Please pay" after an order has the same place in a journey as a welcome: both are sent on entering
//! a stage that waits for the customer. So if catching up passes that stage, only the wording can
//! decide. The phrases cover the languages of forms, and a space in one stands for a word's boundary.

/// Phrases that ask the reader to act, by language.
const REQUESTS: [&str; 12] = [
    " pay | unpaid | due | overdue | outstanding | demand | remind| please | verify | confirm \
     | activate | upload | finish | complete your | update your | action required | action needed \
     | forget | forgot | still waiting | last chance ",
    "ادفع|يرجى|تذكير|مستحق",
    " bitte | bezahlen | bestätigen | bestätige |erinnerung|mahnung|fällig|zahlungsaufforderung\
     | offene rechnung | ausstehend| vergessen ",
    " paga | pague | por favor | recordatorio | pendiente| vencid| confirma | confirme | verifica ",
    " payez | réglez | veuillez | rappel | relance | impayé| en attente | confirmez | vérifiez \
     | merci de ",
    " promemoria | sollecito | scadut| in sospeso | si prega | conferma il | conferma la ",
    "ください|未払|催促|督促|リマインダー",
    " betaal |herinnering|aanmaning| openstaand| bevestig ",
    " zapłać | opłać | prosimy | przypomn| zaległ| wezwanie | potwierdź ",
    " lembrete | pendente| em atraso ",
    " betala |påminnelse| obetald| förfall| vänligen | bekräfta ",
    "请|請|提醒|待付款|未付|逾期",
];

/// Phrases that greet, thank or report, by language. One of these outweighs any request.
const COURTESIES: [&str; 12] = [
    " welcome | thank | thanks | receipt | paid | confirmation | confirmed ",
    "مرحب|أهل|شكر|إيصال",
    " willkommen | danke | dank |quittung|beleg |bestätigung ",
    " bienvenid| gracias | recibo | confirmación ",
    " bienvenue | merci pour | reçu ",
    " benvenut| grazie | ricevuta ",
    "ようこそ|ありがとう|領収",
    " welkom | bedankt |bevestiging ",
    " witaj| witamy | dziękuj| potwierdzenie ",
    " bem vind| boas vindas | obrigad| confirmação ",
    " välkom| tack | kvitto |bekräftelse ",
    "欢迎|歡迎|感谢|感謝|谢谢|收据",
];

/// Whether a message's template or subject asks its reader to act. Liquid is ignored.
pub(super) fn is_request<'a>(names: impl Iterator<Item = &'a str>) -> bool {
    let parts = names.flat_map(|name| name.split('}'));
    let outside_tags = parts.filter_map(|part| part.split('{').next());
    let words = outside_tags.flat_map(|text| text.split(|c: char| !c.is_alphanumeric()));
    let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
    let text = format!(" {} ", words.join(" ").to_lowercase());

    let has_any = |languages: &[&str]| {
        let mut phrases = languages.iter().flat_map(|phrases| phrases.split('|'));
        phrases.any(|phrase| text.contains(phrase))
    };
    has_any(&REQUESTS) && !has_any(&COURTESIES)
}
