use super::*;
use crate::actions::email::preview;
use crate::actions::email::template::{Library, Recipient};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::language::expr::EvalSettings;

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
    let execution = preview::blank_execution(&customer, Time(0));
    let base = EvalSettings::default();
    let to = Recipient::new(&customer, &execution, &base, Time(0));
    let rendered = preview::render(None, &library, "news", Some(text), to, BTreeMap::new());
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

#[test]
fn hosted_pages_for_a_template_with_its_own_sender_are_branded_only_if_the_email_is() {
    let brand = v1::Brand { font: "Georgia".to_owned(), ..Default::default() };
    for (layout, is_branded) in [("", false), ("Layout: @brand\n", true)] {
        let text = format!("{layout}From: Other Shop\nSubject: Hi\n\nHello");
        let library = Library::default()
            .with_unsaved_brand(None, Some(brand.clone()))
            .with_unsaved_templates(&BTreeMap::from([("news".to_owned(), text)]));
        assert_eq!(library.page_brand("news", None).font.is_some(), is_branded);
    }
}

#[test]
fn a_logo_without_a_chosen_width_is_scaled_down_to_fit_but_never_enlarged() {
    for (width, height, expected) in [(800_u16, 200_u16, 180), (800, 800, 64), (90, 30, 90)] {
        let gif = [&b"GIF89a"[..], &width.to_le_bytes(), &height.to_le_bytes(), &[0, 0, 0, b';']]
            .concat();
        assert_eq!(BrandSettings::default().logo_width(&gif), expected);
    }
}

#[test]
fn a_font_without_a_generic_family_falls_back_to_sans_serif() {
    let brand = v1::Brand { font: "\"Source Sans 3\"".to_owned(), ..Default::default() };
    let settings = BrandSettings { brand: validate(&brand).expect("a font"), ..Default::default() };
    assert_eq!(
        settings.font_family().as_deref(),
        Some("'Source Sans 3', Helvetica, Arial, sans-serif")
    );
}

#[test]
fn an_invalid_brand_is_refused_with_the_name_of_the_invalid_field() {
    let empty = v1::Brand::default;
    for (field, brand) in [
        ("logo", v1::Brand { logo: "https://x.test/logo.png".into(), ..empty() }),
        ("logo_width", v1::Brand { logo_width: 800, ..empty() }),
        ("colour", v1::Brand { colour: "teal".into(), ..empty() }),
        ("font", v1::Brand { font: "Arial; color: red".into(), ..empty() }),
        ("sender_name", v1::Brand { sender_name: "Ann\nSubject: x".into(), ..empty() }),
        ("sender_address", v1::Brand { sender_address: "a@x.test, b@x.test".into(), ..empty() }),
    ] {
        assert_eq!(validate(&brand).expect_err(field).field, field);
    }
}
