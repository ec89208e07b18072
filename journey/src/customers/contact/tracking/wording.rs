//! The question about tracking that forms and the preference page ask.

/// The label in each language of the preference page, English first.
const CHECKBOX_LABELS: [(&str, &str); 12] = [
    ("en", "Allow tracking of which emails I open and which links I click"),
    ("ar", "أسمح بتتبّع الرسائل التي أفتحها والروابط التي أنقر عليها"),
    ("de", "Es darf erfasst werden, welche E-Mails ich öffne und welche Links ich anklicke"),
    ("es", "Permito que se registre qué correos abro y en qué enlaces hago clic"),
    ("fr", "J’autorise le suivi des e-mails que j’ouvre et des liens sur lesquels je clique"),
    ("it", "Acconsento al tracciamento delle email che apro e dei link su cui clicco"),
    ("ja", "メールの開封とリンクのクリックの計測を許可します"),
    ("nl", "Er mag worden bijgehouden welke e-mails ik open en op welke links ik klik"),
    ("pl", "Zgadzam się na śledzenie, które wiadomości otwieram i które linki klikam"),
    ("pt", "Autorizo o rastreamento dos e-mails que abro e dos links em que clico"),
    ("sv", "Jag tillåter spårning av vilka mejl jag öppnar och vilka länkar jag klickar på"),
    ("zh", "允许跟踪我打开的邮件和点击的链接"),
];

/// The label of the checkbox for a language tag such as `de-AT`, or else in English.
pub fn checkbox_label(language_tag: &str) -> &'static str {
    let language = language_tag.split('-').next().unwrap_or_default();
    let found = CHECKBOX_LABELS.iter().find(|(own, _)| own.eq_ignore_ascii_case(language));
    found.unwrap_or(&CHECKBOX_LABELS[0]).1
}
