//! Lists, topics and partly understood columns in contact files.

use super::*;

fn script_options() -> ListOptions {
    let topics = [("newsletter", "Newsletter"), ("beta", "Early access")];
    ListOptions {
        purpose: ListPurpose::Import,
        topics: topics.map(|(name, title)| (name.to_owned(), title.to_owned())).into(),
        ..ListOptions::default()
    }
}

fn console_options() -> ListOptions {
    ListOptions { propose_lists_and_topics: true, ..script_options() }
}

/// A row's values, opt-outs and error, without its key.
fn describe(row: AudienceRow) -> String {
    let customer = row.customer.unwrap_or_default();
    let mut words = vec![String::from_utf8_lossy(&customer.attributes).into_owned()];
    words.extend(customer.lists.iter().map(|l| format!("{}+{}", l.attribute, l.items.join("+"))));
    words.extend(customer.topics.iter().map(|t| match t.answer() {
        sojourn_proto::v1::ImportedAnswer::Blank if t.unclear => format!("{}=Unclear", t.topic),
        answer => format!("{}={answer:?}", t.topic),
    }));
    words.extend(customer.opt_outs.iter().map(|one| match (one.only_if_new, one.pending) {
        _ if one.unclear => "Unclear".to_owned(),
        (true, true) => "Pending".to_owned(),
        (true, false) => "Blank".to_owned(),
        _ => format!("{:?}", one.reason()),
    }));
    words.push(if row.combined { "combined".to_owned() } else { row.error });
    words.retain(|word| !word.is_empty());
    words.dedup();
    words.join(" ")
}

/// The rows and notes of a file, after `change` has adjusted its second column.
fn read_with(
    text: &str,
    options: ListOptions,
    change: impl Fn(&mut AudienceColumn),
) -> Result<(Vec<String>, String), String> {
    let hints = ColumnHints::default();
    let mut file = AudienceFile::from_upload(text.to_owned().into(), options)?;
    let mut columns = file.propose(&hints);
    change(&mut columns[1]);
    file.read_topics(&columns)?;

    let mut rows = Vec::new();
    file.each_row(&columns, "", |row| rows.push(describe(row)))?;
    Ok((rows, file.notes(&columns, &hints).join("\n")))
}

fn read(text: &str, options: ListOptions) -> (Vec<String>, String) {
    read_with(text, options, |_| {}).unwrap()
}

/// A file with one person for each cell.
fn csv_with_column(heading: &str, cells: &[&str]) -> String {
    let quoted = cells.iter().map(|cell| cell.replace('"', "\"\""));
    let rows = Vec::from_iter(quoted.enumerate().map(|(n, cell)| format!("{n}@x.org,\"{cell}\"")));
    format!("Email,{heading}\n{}", rows.join("\n"))
}

#[test]
fn list_cells_in_other_products_formats_are_split_into_items() {
    for (cell, expected) in [
        (r#""VIP","Food, drink""#, "tags+VIP+Food, drink"),
        (r#""Food, drink""#, "tags+Food, drink"),
        (r#"VIP, "a;b", "say ""hi""""#, r#"tags+VIP+a;b+say "hi""#),
        ("wholesale, non-vip,, wholesale ", "tags+wholesale+non-vip"),
        (";Food, drink; Travel", "tags+Food, drink+Travel"),
        ("a|b", "tags+a+b"),
        ("size|M, b", "tags+size|M+b"),
        ("a\nb", "tags+a+b"),
        (r#"["a, b", 7, null]"#, "tags+a, b+7"),
        (r#"[{"id": 1, "name": "VIP"}]"#, "tags+VIP"),
        (r#"['a', "it's"]"#, "tags+a+it's"),
        (r#"{a,"b c"}"#, "tags+a+b c"),
        ("[EU] shop, [US]", "tags+[EU] shop+[US]"),
        (r#"12" vinyl, "Best" buyer"#, r#"tags+12" vinyl+"Best" buyer"#),
        ("2026,007", "tags+2026+007"),
        ("NA", "tags+NA"),
        ("[]", ""),
        ("NULL", ""),
        ("['a', 'b", r#"Tags: "['a', 'b" is not a list of names"#),
    ] {
        assert_eq!(
            read(&csv_with_column("Tags", &[cell]), console_options()).0,
            [expected],
            "{cell}"
        );
    }
}

#[test]
fn a_list_column_with_two_separators_uses_the_more_frequent_one_and_gets_a_note() {
    let (rows, notes) = read(&csv_with_column("Tags", &["a;b", "c;d", "e, f"]), console_options());
    assert_eq!(rows, ["tags+a+b", "tags+c+d", "tags+e, f"]);
    assert!(notes.contains("\"e, f\" on line 4"), "{notes}");
}

#[test]
fn a_scripted_import_keeps_its_column_types_and_gets_notes_about_lists_and_topics() {
    let (rows, notes) = read("Email,Tags,Newsletter\na@x.org,\"a, b\",no", script_options());
    assert_eq!(rows, [r#"{"tags":"a, b","newsletter":false} Unclear"#]);
    assert!(notes.contains("'Tags=attribute:tags:list'"), "{notes}");
    assert!(notes.contains("'Newsletter=topic:newsletter'"), "{notes}");
}

#[test]
fn a_blank_cell_clears_a_list_only_in_replace_mode_and_import_tags_apply_to_every_row() {
    let file = csv_with_column("Tags", &["a", ""]);
    let tagging = || ListOptions { tags: vec!["fair".to_owned()], ..script_options() };
    let rows = |options, format| {
        read_with(&file, options, |column| column.set_format(format)).map(|(rows, _)| rows)
    };

    assert_eq!(rows(script_options(), ColumnFormat::List).unwrap(), ["tags+a", ""]);
    assert_eq!(rows(script_options(), ColumnFormat::ListReplace).unwrap()[1], r#"{"tags":[]}"#);
    assert_eq!(read(&file, tagging()).0, ["tags+a+fair", "tags+fair"]);
    assert_eq!(rows(tagging(), ColumnFormat::ListReplace).unwrap()[0], r#"{"tags":["a","fair"]}"#);
    assert!(rows(tagging(), ColumnFormat::Unspecified).unwrap_err().contains("must be a list"));
}

#[test]
fn a_persons_tags_from_several_rows_and_columns_are_combined_and_an_opt_out_wins() {
    let file = "Email,Name,Tag 1,Tag 2,Newsletter\n\
                a@x.org,Ann,a,b,yes\nA@x.org,Ann,c,,unsubscribed\na@x.org,Anna,d,a,\n\
                b@x.org,,,,yes\nb@x.org,,['e,,unsubscribed";
    let (rows, _) = read(file, console_options());
    assert_eq!(rows[..2], [r#"{"name":"Ann"} tags+a+b+c+d newsletter=No"#, "combined"]);
    assert!(rows[2].starts_with("duplicate of line 2"), "{rows:?}");
    assert_eq!(rows[3], "newsletter=No");
    assert!(rows[4].starts_with("newsletter=No Tag 1:"), "{rows:?}");

    let one_line = r#"[{"email":"a@x.org","tags":["a"]},{"email":"b@x.org"},{"email":"b@x.org","tags":["b"]}]"#;
    assert_eq!(read(one_line, console_options()).0, ["tags+a", "tags+b", "combined"]);
}

#[test]
fn consent_cells_distinguish_yes_no_blank_and_pending() {
    let cells = ["yes", "no", "", "pending", "cleaned", "unsubscribed", "never subscribed"];
    let (general, _) = read(&csv_with_column("Consent", &cells), console_options());
    assert_eq!(general, ["", "Unclear", "Blank", "Pending", "HardBounce", "Unsubscribed", ""]);
    let (topic, _) = read(&csv_with_column("Early access", &cells), console_options());
    assert_eq!(
        topic,
        [
            "beta=Yes",
            "beta=Unclear",
            "beta=Blank",
            "beta=Pending",
            "HardBounce",
            "beta=No",
            "beta=Blank"
        ]
    );
}

#[test]
fn list_and_topic_heading_suffixes_are_interpreted_only_in_sojourn_exports() {
    let header = "email,tags (list),beta (topic),Email marketing (consent),Email suppression";
    let file =
        format!("{header}\na@x.org,\"a, b\",not asked,not asked,\nb@x.org,,no,subscribed,manual");
    assert_eq!(read(&file, script_options()).0, ["tags+a+b", "beta=No Manual"]);
    assert_eq!(read(&format!("{header}\na@x.org,,,,"), script_options()).0, ["beta=Blank Blank"]);
    let stale =
        "email,firstName,newsletter,Email marketing (consent)\na@x.org,Ann,false,subscribed";
    assert_eq!(read(stale, console_options()).0, [r#"{"firstName":"Ann","newsletter":false}"#]);
    assert_eq!(
        read(&csv_with_column("Price (list)", &["5"]), script_options()).0,
        [r#"{"price_list":5}"#]
    );
    assert!(
        read_with(&csv_with_column("Consent", &["not asked"]), script_options(), |_| {}).is_err()
    );
}

#[test]
fn a_false_or_blank_cell_in_a_topics_opt_out_column_does_not_subscribe_the_customer() {
    for heading in ["Opted out of email: Early access", "Beta opt-out", "unsubscribed_beta"] {
        let (rows, _) = read(&csv_with_column(heading, &["true", "false", ""]), console_options());
        assert_eq!(rows, ["beta=No", "", ""], "{heading}");
    }
}

#[test]
fn a_topic_column_with_an_unknown_topic_value_or_direction_stops_the_import() {
    for (heading, cell, topic, expected) in [
        ("News", "yes", "nws", "no topic \"nws\""),
        ("News", "weekly", "beta", "--consent 'News:weekly="),
        ("No beta", "yes", "beta", "--consent 'No beta=opt-in'"),
    ] {
        let result = read_with(&csv_with_column(heading, &[cell]), script_options(), |column| {
            column.set_role(ColumnRole::Topic);
            column.name = topic.to_owned();
        });
        assert!(result.as_ref().is_err_and(|why| why.contains(expected)), "{result:?}");
    }
}

#[test]
fn a_possible_consent_column_gets_a_note_and_is_applied_only_if_it_concerns_email() {
    for (heading, cells, refusal) in [
        ("marked_email_as_spam", ["false", "true"], "Complaint"),
        ("Reported as junk on", ["", "2026-01-05"], "Complaint"),
        ("Spam complaint count", ["0", "2"], "Complaint"),
        ("Last hard bounce", ["", "2026-01-05"], "HardBounce"),
        ("subscriber_type", ["regular", "unactivated"], "Pending"),
        ("type", ["regular", "unactivated"], "Pending"),
        ("Status", ["active", "cancelled"], ""),
        ("Passed spam check", ["no", "yes"], ""),
        ("Cheque bounced", ["no", "yes"], ""),
        ("Subscription status", ["active", "cancelled"], ""),
        ("Status", ["active", "inactive"], ""),
    ] {
        let file = csv_with_column(heading, &cells);
        let ignore = |column: &mut AudienceColumn| column.set_role(ColumnRole::Unspecified);
        let (rows, notes) = read_with(&file, script_options(), ignore).unwrap();
        assert_eq!(rows, ["", refusal], "{heading}");
        assert!(notes.contains(&format!("--consent '{heading}")), "{heading}: {notes}");

        let consent = ConsentAnswers::parse(&[format!("{heading}=ignore")]).unwrap();
        let answered = read_with(&file, ListOptions { consent, ..script_options() }, ignore);
        assert_eq!(answered, Ok((vec![String::new(); 2], String::new())), "{heading}");
    }
}

#[test]
fn the_cancelled_status_in_a_kit_export_means_unsubscribed() {
    for file in [
        "first_name,email,created_at,status,tags\nA,a@x.org,,active,\nB,b@x.org,,cancelled,",
        "Email,First name,Status,Tags\na@x.org,A,active,\nb@x.org,B,cancelled,",
        "id,first_name,email_address,state,created_at\n1,A,a@x.org,active,\n2,B,b@x.org,cancelled,",
    ] {
        let (rows, notes) = read(file, script_options());
        assert!(!rows[0].contains("Unsubscribed") && rows[1].contains("Unsubscribed"), "{rows:?}");
        assert!(notes.contains("\"cancelled\" is read as a lack of consent"), "{notes}");
    }
}

#[test]
fn a_cancelled_status_in_a_generic_customer_file_is_not_an_opt_out() {
    let file = "email,first_name,status,plan\na@x.org,A,active,pro\nb@x.org,B,cancelled,pro";
    let (rows, notes) = read(file, script_options());
    assert!(!rows[1].contains("Unsubscribed"), "{rows:?}");
    assert!(notes.contains("\"cancelled\" is not read as"), "{notes}");
}

#[test]
fn a_cancelled_member_who_accepts_marketing_stays_subscribed() {
    let file = "Email,Status,Consent\na@x.org,active,yes\nb@x.org,cancelled,yes";
    let (rows, notes) = read(file, script_options());
    assert_eq!(rows[1], r#"{"status":"cancelled"}"#);
    assert!(notes.contains("\"cancelled\" is not read as"), "{notes}");
}

#[test]
fn a_repeated_address_with_different_consent_is_reported_as_a_duplicate() {
    let file = "Email,Tags,Consent\na@x.org,a,yes\na@x.org,b,\na@x.org,c,pending";
    let (rows, _) = read(file, console_options());
    assert!(rows[1] == "combined" && rows[2].starts_with("duplicate"), "{rows:?}");
}

#[test]
fn the_error_for_a_file_with_unquoted_list_cells_advises_quoting_them() {
    let file = AudienceFile::from_upload("Email,Tags\na@x.org,a,b".into(), script_options());
    let notes = file.unwrap().notes(&[], &ColumnHints::default()).join("\n");
    assert!(notes.contains("must be quoted"), "{notes}");
}

#[test]
fn amounts_that_are_not_plain_numbers_stay_text_with_a_note() {
    for cell in ["$1,250.00", "1.250,00 €", "-$5", "CHF 12.50", "15%", "3E+02"] {
        let (rows, notes) =
            read(&csv_with_column("Spent", &[cell, "1.2505E+03"]), script_options());
        assert_eq!(rows[0], format!(r#"{{"spent":"{cell}"}}"#));
        assert!(notes.contains(cell), "{cell}: {notes}");
    }
}

#[test]
fn a_value_that_sounds_like_a_heading_does_not_make_its_row_the_header() {
    for (text, named, first_heading, rows) in [
        ("Client No,State\n1,NV\n2,ID\n3,OR", None, "Client No", 3),
        ("Client No,Source\n1,Web\n2,Email", None, "Client No", 2),
        ("Report,March\nID,Name\n1,Ann", None, "ID", 1),
        ("Report,March\nEmail,Name\na@x.org,Ann", None, "Email", 1),
        ("Report,March\nClient No,Name\n1,Ann", Some("client no"), "Client No", 1),
    ] {
        let headings = Vec::from_iter(named.map(str::to_owned));
        let options = ListOptions { headings, ..script_options() };
        let file = AudienceFile::from_upload(text.into(), options).unwrap();
        assert_eq!(file.table.heading(0), first_heading, "{text}");
        assert_eq!(file.row_count(), rows, "{text}");
    }
}

#[test]
fn a_tracking_column_records_the_choice_and_unsubscribes_nobody() {
    let agreed = r#"{"email_tracking_consent":true}"#;
    let declined = r#"{"email_tracking_consent":false}"#;
    let cells = ["Ja", "declined", "", "perhaps"];

    let (proposed, _) = read(&csv_with_column("Email tracking consent", &cells), script_options());
    let choose = |column: &mut AudienceColumn| {
        column.set_role(ColumnRole::Attribute);
        column.name = "email_tracking_consent".to_owned();
    };
    let text = csv_with_column("Email opt-in", &cells);
    let (chosen, _) = read_with(&text, script_options(), choose).unwrap();

    for rows in [proposed, chosen] {
        assert_eq!(rows[..3], [agreed, declined, ""]);
        assert!(rows[3].contains("expected yes or no"), "{rows:?}");
    }
}
