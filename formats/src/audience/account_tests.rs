//! The account and role columns of contact lists.

use super::*;
use crate::memberships::describe_membership;

/// Each row's memberships or error, if the second column is the account and the third the role.
fn read(text: &str, purpose: ListPurpose, format: ColumnFormat) -> Result<Vec<String>, String> {
    let options = ListOptions { purpose, ..ListOptions::default() };
    let file = AudienceFile::from_upload(text.to_owned().into(), options)?;
    let mut columns = file.propose(&ColumnHints::default());
    columns[1].set_role(ColumnRole::Account);
    columns[1].set_format(format);
    columns[2].set_role(ColumnRole::AccountRole);

    let mut rows = Vec::new();
    file.each_row(&columns, "", |row| {
        let memberships = row.customer.unwrap_or_default().member_of;
        rows.push(match row.error.as_str() {
            _ if row.combined => "combined".to_owned(),
            "" => Vec::from_iter(memberships.iter().map(describe_membership)).join(", "),
            error => error.to_owned(),
        });
    })?;
    Ok(rows)
}

fn import(rows: &[&str]) -> Vec<String> {
    let text = format!("Email,Team,Role\n{}\n", rows.join("\n"));
    read(&text, ListPurpose::Import, ColumnFormat::Unspecified).unwrap()
}

#[test]
fn the_rows_of_one_person_add_up_and_a_second_role_in_one_account_is_reported() {
    let rows = import(&[
        "ada@x.org,acme,",
        "ben@x.org,acme,member",
        "ada@x.org,globex,owner",
        "ada@x.org,acme,admin",
        "ben@x.org,acme,Member",
        "ben@x.org,acme,admin",
    ]);
    assert_eq!(rows[0], "joins account acme as admin, joins account globex as owner");
    assert_eq!(rows[1], "joins account acme as member");
    assert_eq!(rows[2..5], ["combined"; 3]);
    assert!(rows[5].contains(r#"an earlier row has the role "member" in acme"#), "{}", rows[5]);
}

#[test]
fn an_account_cell_is_read_as_spreadsheets_and_data_frames_write_it() {
    for (cells, expected) in [
        (" acme , admin ", "joins account acme as admin"),
        ("1001.0,NULL", "joins account 1001"),
        ("007,", "joins account 007"),
        ("\"Acme, Inc.\",", "joins account Acme, Inc."),
        (",admin", ""),
        ("NULL,admin", ""),
        ("#N/A,admin", ""),
        ("0,admin", ""),
    ] {
        assert_eq!(import(&[&format!("ada@x.org,{cells}")]), [expected], "{cells}");
    }

    let rounded = import(&["ada@x.org,7.21045E+12,admin"]);
    assert!(rounded[0].starts_with("Team: ") && rounded[0].contains("rounded"), "{rounded:?}");
}

#[test]
fn a_cell_has_several_accounts_only_in_a_list_and_only_an_import_adds_them() {
    let text = "Email,Teams,Role\nada@x.org,\"acme, globex\",admin\n";
    let rows = read(text, ListPurpose::Import, ColumnFormat::List).unwrap();
    assert_eq!(rows, ["joins account acme as admin, joins account globex as admin"]);

    let replacing = read(text, ListPurpose::Import, ColumnFormat::ListReplace).unwrap_err();
    assert!(replacing.contains("removes nobody"), "{replacing}");
    let enrolling = read(text, ListPurpose::Unspecified, ColumnFormat::List).unwrap_err();
    assert!(enrolling.contains("an enrolment records no memberships"), "{enrolling}");
}

#[test]
fn an_import_warns_before_it_identifies_people_by_their_teams_id() {
    let options = ListOptions { purpose: ListPurpose::Import, ..ListOptions::default() };
    let text = "email,account_id\nada@x.org,acme\nben@x.org,acme\n".to_owned();
    let file = AudienceFile::from_upload(text.into(), options).unwrap();
    let hints = ColumnHints::default();

    for (role, warns) in [(ColumnRole::Identifier, true), (ColumnRole::Account, false)] {
        let mut columns = file.propose(&hints);
        columns[1].set_role(role);
        let notes = file.notes(&columns, &hints);
        assert_eq!(notes.iter().any(|note| note.contains("one customer")), warns, "{notes:?}");
    }
}
