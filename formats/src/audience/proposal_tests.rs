//! Names, phone numbers, passwords and missing consent in contact lists of any language.

use super::*;

fn open(text: &str, is_reviewed: bool) -> AudienceFile {
    let options = ListOptions {
        purpose: ListPurpose::Import,
        propose_personal_details: is_reviewed,
        ..ListOptions::default()
    };
    AudienceFile::from_upload(text.as_bytes().to_vec().into(), options).unwrap()
}

/// The proposed names, with `-` for a column that is not imported.
fn names(file: &AudienceFile, hints: &ColumnHints) -> String {
    let names = file.propose(hints).into_iter().map(|column| match column.role() {
        ColumnRole::Unspecified => "-".to_owned(),
        _ => column.name,
    });
    Vec::from_iter(names).join(" ")
}

fn known_attribute(name: &str) -> ColumnHints {
    let attributes = [(name.to_owned(), "text".to_owned())].into();
    ColumnHints { attributes, ..ColumnHints::default() }
}

const GERMAN: &str = "Nr;Vorname;Nachname;Geboren;E-Mail;Handy;Ort
0001234567;Anna;Berger;04.03.1981;berger@x.org;0171 5550101;Bonn
0001234568;Clara;Vogt;30.06.1990;clara@x.org;0171 5550103;Jena";

#[test]
fn names_and_phone_numbers_are_found_by_their_values() {
    for (text, expected) in [
        (GERMAN, "nr first_name last_name geboren email phone ort"),
        (
            "Nazwisko,Imie,Miasto,Email,Komorka\nNowak,Ewa,Opole,ewa.nowak@x.org,+48 601 234 567",
            "last_name first_name miasto email phone",
        ),
        (
            "Titre;Prénom;Nom;Courriel\nMme;Aline;Roux;a@x.org\nM;Basile;Faure;b@x.org\nMme;Zoé;Morin;zoe@x.org",
            "titre first_name last_name email",
        ),
        ("Naam,Bedrijf,Email\nJan de Wit,De Molen,jdewit@x.org", "name bedrijf email"),
        ("Name,Vorname,Ort,Email\nVogt,Clara,Jena,clara.vogt@x.org", "name first_name ort email"),
        ("Email,Mobile,Fax\na@x.org,612345678,030 5550101", "email phone fax"),
        ("Email,Phone,Handy\na@x.org,030 5550101,0171 5550101", "email phone handy"),
        (
            "Email,Firma,Stadt,Company phone,Kunde\ninfo@acme.org,Acme,Bonn,030 5550101,100200300",
            "email firma stadt company_phone kunde",
        ),
    ] {
        assert_eq!(names(&open(text, true), &ColumnHints::default()), expected, "{text}");
    }
}

#[test]
fn columns_keep_their_names_in_scripts_and_once_they_are_in_use() {
    let scripted = names(&open(GERMAN, false), &ColumnHints::default());
    assert_eq!(scripted, "nr vorname nachname geboren email handy ort");

    let repeated = names(&open(GERMAN, true), &known_attribute("handy"));
    assert_eq!(repeated, "nr first_name last_name geboren email handy ort");
}

#[test]
fn passwords_are_left_out_unless_a_script_has_always_imported_them() {
    let text = "Email,Password *,user_pass,Geheim,Has password,Password strength,Season pass
a@x.org,hunter2,hunter2,$2y$10$abcdefghijklmnopqrstuv,yes,weak,gold";
    let file = open(text, false);
    let hints = ColumnHints::default();
    assert_eq!(names(&file, &hints), "email - - - has_password password_strength season_pass");
    assert!(!format!("{:?}", file.propose(&hints)).contains("hunter2"));

    let hints = known_attribute("user_pass");
    assert!(names(&file, &hints).starts_with("email - user_pass -"));
    let notes = file.notes(&file.propose(&hints), &hints);
    assert!(notes.iter().any(|note| note.contains("user_pass") && note.contains("would see")));
    assert!(names(&open(text, true), &hints).starts_with("email - - -"));
}

#[test]
fn only_a_column_about_agreeing_to_email_counts_as_a_consent_column() {
    for (heading, value, is_lacking) in [
        ("Reçoit la gazette", "0", true),
        ("Accepts SMS Marketing", "no", true),
        ("Email hard bounce reason", "unknown user", true),
        ("Newsletter", "", true),
        ("Newsletter", "0", false),
        ("Unsubscribed", "no", false),
    ] {
        let file = open(&format!("Email,{heading}\na@x.org,{value}"), false);
        assert_eq!(file.lacks_consent_column(), is_lacking, "{heading}");
    }

    let file = open("Email,Ville,Gazette\na@x.org,Lyon,0\nb@x.org,Metz,1", false);
    assert_eq!(file.other_flag_headings(), ["Gazette"]);
}
