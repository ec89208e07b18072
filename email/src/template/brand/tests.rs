use super::*;
use crate::template::Library;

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
        ("privacy_url", v1::Brand { privacy_url: Some("x.test/privacy".into()), ..empty() }),
        ("privacy_url", v1::Brand { privacy_url: Some("javascript:alert(1)".into()), ..empty() }),
    ] {
        assert_eq!(validate(&brand).expect_err(field).field, field);
    }
}
