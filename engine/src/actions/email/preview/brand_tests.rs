//! The built-in layout, as it appears in a preview.

use sojourn_email::template::brand::validate;
use sojourn_email::template::{Library, Recipient, blank_execution};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::language::expr::EvalSettings;
use sojourn_proto::v1;
use std::collections::BTreeMap;

const MESSAGE: &str = "Layout: @brand\nSubject: Hi\n\nHello";

fn render(text: &str, company_name: &str, brand: &v1::Brand) -> v1::PreviewTemplateResponse {
    let company = v1::Company {
        name: company_name.to_owned(),
        address: "1 Mill Lane,\nLeeds".to_owned(),
        ..Default::default()
    };
    let brand = validate(brand).expect("a valid brand");
    let library = Library::default().with_unsaved_brand(Some(company), Some(brand));

    let customer = Customer::new(Identifier::new("id", "ann").expect("an identifier"));
    let execution = blank_execution(&customer, Time(0));
    let base = EvalSettings::default();
    let to = Recipient::new(&customer, &execution, &base, Time(0));
    let rendered = super::render(None, &library, "news", Some(text), to, BTreeMap::new());
    assert_eq!(rendered.error, "", "{company_name}");
    rendered
}

#[test]
fn a_company_name_with_markup_stays_text_in_the_footer_and_cannot_change_the_senders_address() {
    let brand = v1::Brand { sender_address: "hi@fern.test".to_owned(), ..Default::default() };
    for name in [
        "B&Q \"Home\" \\",
        "{{ content }} {% if",
        "</mj-text><b>",
        "*|FNAME|*",
        "a@b.test",
        "Müller’s",
    ] {
        let email = render(MESSAGE, name, &brand).email.expect(name);
        assert!(email.text().contains(&format!("{name}, 1 Mill Lane, Leeds")), "{}", email.text());
        assert!(email.from.trim_end_matches('>').ends_with("hi@fern.test"), "{}", email.from);
    }
}

#[test]
fn the_unsubscribe_link_of_a_german_template_is_german() {
    let rendered = render(&format!("Language: de\n{MESSAGE}"), "Fern", &v1::Brand::default());
    assert!(rendered.email.expect("an email").text().contains("Abmelden"));
}

#[test]
fn an_unavailable_logo_is_replaced_by_the_company_name_with_a_warning() {
    let brand = v1::Brand { logo: "logo.png".to_owned(), ..Default::default() };
    let rendered = render(MESSAGE, "Fern", &brand);
    assert!(rendered.warnings.iter().any(|warning| warning.starts_with("the logo is left out")));
    assert!(rendered.email.expect("an email").text().starts_with("Fern"));
}
