//! Enrolment, suppression imports and signal imports read the same consent from the same columns.

use sojourn_client::input::{
    AudienceChannels, AudienceFile, ColumnHints, ConsentAnswers, Mapping, ReadSettings,
    SuppressionFile, SuppressionOptions,
};

/// The names of the people who must not be emailed, or an error that asks the user how to interpret
/// a column.
type ExcludedNames = Result<String, String>;

/// Builds a CSV file with rows for `a@example.org`, `b@example.org` and so on. `values` has each
/// row's other cells, separated by `|`.
fn people_csv(headings: &str, values: &str) -> String {
    let rows =
        ('a'..).zip(values.split('|')).map(|(name, cells)| format!("{name}@example.org,{cells}\n"));
    format!("Email,{headings}\n{}", String::from_iter(rows))
}

fn names(addresses: impl IntoIterator<Item = String>) -> String {
    let names = addresses.into_iter().map(|address| address.replace("@example.org", ""));
    String::from_iter(std::collections::BTreeSet::from_iter(names))
}

fn excluded_by_enrolment(file: &str, answers: &[String]) -> ExcludedNames {
    let channels = AudienceChannels { email: true, phone: false };
    let file =
        AudienceFile::with_consent(file.into(), "", &ConsentAnswers::parse(answers)?, channels)?;
    let mut rejected = Vec::new();
    file.each_row(&file.propose(&ColumnHints::default()), "", |row| {
        rejected.extend(row.member.is_none().then_some(row.key))
    })?;
    Ok(names(rejected))
}

/// Reads a suppression file. Returns the address and reason of each entry, and the line and error
/// of each rejected row.
fn entries(file: &str, answers: &[String]) -> Result<Vec<(String, String)>, String> {
    let mut options = SuppressionOptions::default();
    options.consent = ConsentAnswers::parse(answers)?;
    let mut file = SuppressionFile::from_bytes(file.to_owned().into(), &options)?;
    let mut all = Vec::new();
    while let Some(batch) = file.next_batch(1)? {
        assert!(batch.entries.len() <= 1);
        all.extend(
            batch
                .entries
                .iter()
                .map(|(_, entry)| (entry.address.clone(), format!("{:?}", entry.reason()))),
        );
        all.extend(batch.rejected.into_iter().map(|(line, why)| (line.to_string(), why)));
    }
    Ok(all)
}

fn excluded_by_suppression(file: &str, answers: &[String]) -> ExcludedNames {
    Ok(names(entries(file, answers)?.into_iter().map(|(address, _)| address)))
}

fn excluded_by_signal_import(file: &str, answers: &[String]) -> ExcludedNames {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join(if file.starts_with(['{', '[']) { "a.jsonl" } else { "a.csv" });
    std::fs::write(&path, file).expect("a file");
    let mapping =
        format!("customer = ['email=email']\ntype_const = 'listed'\nconsent = {answers:?}");
    let (mapping, mut settings) = ReadSettings::parse_toml(&mapping)?;
    settings.mapping = Mapping::from_file(mapping)?;
    let consent = settings.read_consent(&[path]).map_err(|error| error.to_string())?;
    let opt_outs =
        consent.take_opt_outs(100).into_iter().map(|signal| signal.identifiers().remove(0).value);
    Ok(names(opt_outs.chain(consent.take_suppressions(100).into_iter().map(|entry| entry.address))))
}

fn excluded_by_each_import(file: &str, answers: &[String]) -> [ExcludedNames; 3] {
    [excluded_by_enrolment, excluded_by_suppression, excluded_by_signal_import]
        .map(|read| read(file, answers))
}

#[rustfmt::skip]
const RECOGNISED_COLUMNS: &[(&str, &str, &str)] = &[
    // Klaviyo, Shopify, HubSpot, Salesforce, Zoho, Mailchimp, Brevo and Customer.io
    ("Email Marketing Consent,Email Marketing Consent Timestamp", "SUBSCRIBED,|UNSUBSCRIBED,2026-01-05", "b"),
    ("Email Marketing Consent,Email Suppressions", r#"SUBSCRIBED,[]|SUBSCRIBED,"[{""reason"": ""HARD_BOUNCE""}]""#, "b"),
    ("Accepts Email Marketing,Accepts SMS Marketing,Tax Exempt", "yes,no,no|no,yes,no", "b"),
    ("Email Marketing: Status,Email Marketing: Level", "subscribed,unknown|pending,confirmed_opt_in", "b"),
    ("Unsubscribed from all email,Lead Status,Marketing emails bounced", ",New,2|true,Open,|false,Open,1", "b"),
    ("Opted out of email: Order updates by post,Email hard bounce reason", ",|true,|,UNKNOWN_USER", "bc"),
    ("Marketing contact status", "Marketing contact|Non-marketing contact", "b"),
    ("HasOptedOutOfEmail,HasOptedOutOfFax,EmailBouncedDate", "0,1,|1,0,|0,0,2026-01-05T10:00:00.000+0000", "bc"),
    ("HASOPTEDOUTOFEMAIL", "false|true", "b"),
    ("Email Opt Out,Unsubscribed Mode,Unsubscribed Time", "false,,|true,Manual,2026-01-05 10:00", "b"),
    ("OPTIN_TIME,OPTIN_IP,UNSUB_TIME,UNSUB_REASON", ",,,|2025-01-05 10:00:00,192.0.2.1,2026-01-05 10:00:00,NORMAL", "b"),
    ("Status", "pending|cleaned|subscribed|unsubscribed", "abd"),
    ("emailBlacklisted,DOUBLE_OPT-IN", "false,No|true,Yes", "b"),
    ("unsubscribed", "|true|NULL", "b"),
    // Negation, dates and several columns
    ("Do Not E-mail", "N|Y|x|", "bc"),
    ("No marketing", "0|1", "b"),
    ("Not subscribed", "false|true", "b"),
    ("Not opted out", "true|false", "b"),
    ("marketing_emails_disabled", "f|t", "b"),
    ("OK to contact (yes/no)", "yes|no", "b"),
    ("Consent withdrawn at", "|\"Jan 5, 2026\"|0000-00-00 00:00:00", "b"),
    ("Opt-out date", "|5/1/26|46027|1767607200", "bcd"),
    ("Subscribed,Do not contact", "yes,no|yes,yes|no,no", "bc"),
    ("Email consent,Newsletter", "yes,|no,yes", "b"),
    ("Group", "subscribed|opted out", "b"),
    ("Newsletter", "active|declined", "b"),
    ("Email status (updated)", "subscribed|unsubscribed", "b"),
    ("Status", "active|bounced", "b"),
    // Other languages
    ("Newsletter abgemeldet", "nein|ja", "b"),
    ("Werbeeinwilligung", "WAHR|FALSCH|widerrufen", "bc"),
    ("Keine Werbung", "|X", "b"),
    ("Désabonné", "non|oui", "b"),
    ("Ne pas contacter", "FAUX|VRAI", "b"),
    ("Acepta publicidad", "sí|no", "b"),
    ("Estado", "suscrito|baja", "b"),
    ("Nieuwsbrief", "ja|nee", "b"),
    ("Согласие на рассылку", "да|нет", "b"),
];

#[test]
fn all_three_imports_leave_out_the_same_people() {
    let mut files = Vec::from_iter(
        RECOGNISED_COLUMNS
            .iter()
            .map(|(headings, values, refused)| (people_csv(headings, values), *refused)),
    );
    let late = format!("{}b@example.org,unsubscribed", "a@example.org,\n".repeat(3_000));
    assert_eq!(
        excluded_by_signal_import(&format!("email,remark\n{late}"), &[]),
        Ok("b".to_owned())
    );
    let records = r#"{"email": "a@example.org", "email_marketing_consent": {"state": "subscribed", "opt_in_level": "unknown"}}
                     {"email": "b@example.org", "email_marketing_consent": {"state": "subscribed"}, "traits": {"doNotEmail": true}}"#;
    files.push((records.to_owned(), "b"));
    files.push((format!("[{}]", records.replace('\n', ",")), "b"));
    let wrong =
        files.iter().map(|(file, refused)| (file, refused, excluded_by_each_import(file, &[])));
    let wrong = Vec::from_iter(
        wrong.filter(|(_, refused, found)| found.iter().any(|one| one.as_deref() != Ok(**refused))),
    );
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn someone_who_never_subscribed_is_not_enrolled_and_no_import_records_a_refusal() {
    for (heading, values) in [
        ("Email Marketing Consent", "SUBSCRIBED|NEVER_SUBSCRIBED|UNSUBSCRIBED"),
        ("Email Marketing: Status", "subscribed|not_subscribed|unsubscribed"),
        ("Status", "subscribed|transactional|unsubscribed"),
    ] {
        let found = excluded_by_each_import(&people_csv(heading, values), &[]);
        assert_eq!(found, ["bc", "c", "c"].map(|names| Ok(names.to_owned())), "{values}");
    }
}

#[test]
fn ordinary_columns_are_not_consent() {
    for (headings, values) in [
        ("status", "paid|pending|bounced"),
        ("status", "pending|confirmed|declined"),
        ("subscription_status", "active|canceled|past_due|pending"),
        ("subscription_status", "subscribed|trialing|inactive"),
        ("event_type,Room status", "subscribed,cleaned|unsubscribed,invalid"),
        ("Phone No,No. of emails,Email verified", "5005550006,0,no|,1,yes"),
        ("cookie_consent,Accepted terms,Adopting", "no,no,no|yes,yes,yes"),
        ("unsubscribe_url,Marketing channel,Subscribed plan", "https://example.org/u,ads,pro|,,"),
        ("Mailing State,Market,Offers,Newsletter opened", "ON,NO,0,no|NY,US,3,yes"),
        ("Complaint date,Complaint reason", "2026-01-05,late|,"),
        ("No. Telefono,consent_updated_at", "5005550006,2026-01-05|,"),
        ("Consent,Country,Priority", ",NO,baja|,SI,alta"),
    ] {
        let file = people_csv(headings, values);
        assert_eq!(
            [excluded_by_enrolment(&file, &[]), excluded_by_signal_import(&file, &[])],
            [Ok(String::new()), Ok(String::new())],
            "{file}"
        );
    }

    let visits = people_csv(
        "mobile,bounce,page,Accepts Marketing",
        "false,true,unsubscribe,|true,false,home,yes",
    );
    assert_eq!(excluded_by_signal_import(&visits, &[]), Ok(String::new()));
    let orders =
        people_csv("is_promotional,status,Review status", "true,valid,ok|false,invalid,spam");
    assert_eq!(excluded_by_signal_import(&orders, &[]), Ok(String::new()));
    let others = people_csv("No-contact delivery,unsubscribes", "yes,12|no,0");
    assert_eq!(excluded_by_signal_import(&others, &[]), Ok(String::new()));
}

#[test]
fn unrelated_values_in_a_column_do_not_hide_opt_outs() {
    let file = people_csv("Status", "active|cancelled|bounced|complained");
    assert!(excluded_by_enrolment(&file, &[]).is_err_and(|why| why.contains("\"cancelled\"")));
    assert!(excluded_by_signal_import(&file, &[]).is_err_and(|why| why.contains("\"cancelled\"")));
    let file = people_csv("Status", "Active|Unconfirmed");
    assert_eq!(excluded_by_enrolment(&file, &[]).as_deref(), Ok("b"));
    let file = people_csv("Contact permission", "given|withdrawn");
    assert_eq!(excluded_by_signal_import(&file, &[]).as_deref(), Ok("b"));
    assert_eq!(excluded_by_enrolment(&file, &[]).as_deref(), Ok("b"));
    let tags = String::from_iter((0..22).map(|n| format!("tag {n}|")));
    let file = people_csv("Tags", &format!("{tags}vip; Do-Not-Email"));
    assert!(excluded_by_signal_import(&file, &[]).is_err_and(|why| why.contains("Tags=labels")));
}

#[test]
fn a_list_of_opt_outs_is_not_mistaken_for_subscribers() {
    #[rustfmt::skip]
    let files = [
        ("Spam complaint", "no|yes", "Spam complaint", "opt-out", "b"),
        ("Unsubscribe date", "|", "Unsubscribe date", "opt-out", ""),
        ("Phone,Do Not Call", ",no|,no", "Do Not Call", "sms-opt-out", ""),
        ("Subscribed", "2025-01-05|2025-01-06", "Subscribed", "opt-in", ""),
        ("Reason,Newsletter", "moved,yes|too many,yes", "Newsletter", "opt-in", ""),
    ];
    for (headings, values, column, meaning, listed) in files {
        let file = people_csv(headings, values);
        let answer = format!("{column}={meaning}");
        assert!(
            excluded_by_suppression(&file, &[]).is_err_and(|why| why.contains(&answer)),
            "{file}"
        );
        assert_eq!(excluded_by_suppression(&file, &[answer]).as_deref(), Ok(listed));
        assert_eq!(
            excluded_by_suppression(&file, &[format!("{column}=ignore")]).as_deref(),
            Ok("ab")
        );
    }
}

#[test]
fn files_with_the_same_name_are_read_separately() -> anyhow::Result<()> {
    let folders = [tempfile::tempdir()?, tempfile::tempdir()?];
    let paths = folders.each_ref().map(|folder| folder.path().join("export.csv"));
    std::fs::write(&paths[0], people_csv("status", "unsubscribed"))?;
    std::fs::write(&paths[1], people_csv("status", "pending|pending"))?;
    let (mapping, mut settings) =
        ReadSettings::parse_toml("customer = ['email=email']\ntype_const = 'listed'")
            .expect("valid TOML");
    settings.mapping = Mapping::from_file(mapping).expect("a mapping");
    let consent = settings.read_consent(&paths).expect("no questions");
    assert_eq!(consent.pending(), (1, 0));
    Ok(())
}

#[test]
fn an_unclear_column_raises_a_question_that_can_be_answered() {
    for (heading, values, answer) in [
        ("Marketing consent", "yes|paused", "marketing consent:Paused=unsubscribed"),
        ("Unsubscribed", "#N/A|yes", "Unsubscribed:#N/A=subscribed"),
        ("Email consent missing", "no|yes", "Email consent missing=opt-out"),
        ("Unsubscribed from campaign", "no|yes", "Unsubscribed from campaign=opt-out"),
        ("Status", "Active|Unsubscribed (admin)", "Status:Unsubscribed (admin)=unsubscribed"),
        ("Please do not send offers", "no|yes", "Please do not send offers=opt-out"),
        ("GDPR", "yes|no", "GDPR=opt-in"),
        ("DND", "false|true", "DND=opt-out"),
        ("Consent (updated)", "yes|no", "Consent (updated)=opt-in"),
        ("Work email allowed", "yes|no", "Work email allowed=opt-in"),
        ("Opt in/out", "0|1", "Opt in/out=opt-out"),
        ("Double opt-in", "yes|no", "Double opt-in=opt-in"),
        ("Status", "gold|unsubscribed", "Status=labels"),
    ] {
        let file = people_csv(heading, values);
        for result in excluded_by_each_import(&file, &[]) {
            assert!(
                result.as_ref().is_err_and(|why| why.contains(&format!("--consent '{heading}"))),
                "{file}{result:?}"
            );
        }
        assert_eq!(
            excluded_by_each_import(&file, &[answer.to_owned()]),
            ["b"; 3].map(|name| Ok(name.to_owned())),
            "{file}"
        );
        assert_eq!(excluded_by_enrolment(&file, &[format!("{heading}=ignore")]), Ok(String::new()));
    }

    for (answer, expected) in [("Flog=opt-out", "matches no column"), ("Flag=yes", "is not valid")]
    {
        for result in excluded_by_each_import(&people_csv("Flag", "0|1"), &[answer.to_owned()]) {
            assert!(result.as_ref().is_err_and(|why| why.contains(expected)), "{result:?}");
        }
    }

    let without_numbers = people_csv("SMS opt-out", "no|yes");
    for result in [
        excluded_by_suppression(&without_numbers, &[]),
        excluded_by_signal_import(&without_numbers, &[]),
    ] {
        assert!(
            result.as_ref().is_err_and(|why| why.contains("no column of phone numbers")),
            "{result:?}"
        );
    }
}

#[test]
fn suppression_files_can_hold_phone_numbers() {
    #[rustfmt::skip]
    let files = [
        ("15005550006\n(500) 555-0007\nwhatsapp:+15005550008", "15005550006|(500) 555-0007|whatsapp:+15005550008"),
        ("ID;Telefonnummer;Datum\n12345678;030 1234567;05.01.2026", "030 1234567"),
        ("2026-01-05,00447700900123", "00447700900123"),
        ("email,created\na@example.org,1767607200", "a@example.org"),
        ("a@example.org,+15005550006", "a@example.org|+15005550006"),
        ("Email,Mobile,Company Phone\n,5005550006,5005550001\na@example.org,5005550007,\nb@example.org,-,", "5005550006|a@example.org|5005550007|b@example.org"),
        ("Email,Phone,Email consent,SMS consent\na@example.org,5005550006,yes,no\nb@example.org,5005550007,no,yes", "5005550006|b@example.org"),
        ("email,phone,reason\na@example.org,5005550006,bounce", "a@example.org"),
    ];
    for (file, expected) in files {
        let found = entries(file, &[])
            .map(|all| Vec::from_iter(all.into_iter().map(|(address, _)| address)).join("|"));
        assert_eq!(found.as_deref(), Ok(expected), "{file}");
    }

    let damaged = entries("phone\r\n\r\n1.50056E+10\r\n", &[]).expect("a readable file");
    assert!(damaged[0].0 == "3" && damaged[0].1.contains("spreadsheet has rounded"), "{damaged:?}");

    let both = entries(&people_csv("Unsubscribed,CLEAN_TIME", "yes,2026-01-05"), &[])
        .expect("a readable file");
    assert_eq!(
        Vec::from_iter(both.iter().map(|(_, reason)| reason)),
        ["Unsubscribed", "HardBounce"]
    );

    let shifted = entries(&people_csv("Name,Unsubscribed", "Lee,,yes"), &[]);
    assert!(shifted.is_err_and(|why| why.contains("line 2 has more columns")));
}
