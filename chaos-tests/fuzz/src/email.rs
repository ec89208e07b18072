//! Fuzzes every step of rendering an email: Liquid, Markdown, the layout, the text part, tracked
//! links and MIME.

use sojourn_email::template::{Recipient, Source, blank_execution};
use sojourn_engine::actions::email::preview;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::expr::EvalSettings;
use sojourn_journey::language::template::Syntax;

/// The input is a template, optionally followed by a line `===` and a layout. It must render or
/// fail with a proper error.
pub fn email(data: &[u8]) {
    let Some(text) = crate::text(data) else {
        return;
    };
    for syntax in [Syntax::Placeholders, Syntax::Liquid] {
        if let Err(why) = render_email(text, syntax) {
            assert!(!why.is_empty() && !why.contains("please report"), "{why}");
        }
    }
}

/// Checks a template as saving does, and encodes it as sending does. `vars.v` needs escaping, and
/// `vars.long` has 100 kB.
///
/// # Errors
/// The template cannot be parsed or rendered.
pub fn render_email(text: &str, syntax: Syntax) -> Result<Vec<u8>, String> {
    let read = |text: &str| {
        Source::read(text, syntax)
            .inspect(|source| drop((source.unfilled_html(), source.warnings())))
    };
    let (text, layout) = text.split_once("\n===\n").unwrap_or((text, ""));
    let Source::Template(template) = read(text)? else {
        return Err("the first text is a layout".to_owned());
    };
    let layout = match read(layout) {
        Ok(Source::Layout(layout)) => Some(layout),
        _ => None,
    };
    let customer = crate::customer();
    let base = EvalSettings::default();
    let mut execution = blank_execution(&customer, Time(0));
    let vars = [("v", "<é & \"=?\n".to_owned()), ("long", "word ".repeat(20_000))];
    execution.vars.extend(vars.map(|(name, text)| (name.to_owned(), Value::String(text))));
    let to = Recipient::new(&customer, &execution, &base, Time(0));
    preview::encode_sample(&template, layout.as_deref(), &to)
}
