//! Memberships of accounts in hook documents, Segment's calls and files of signals.

use crate::hook::segment::{Envelope, Source};
use crate::hook::{Definition, Event, Request, SkipReason, preview};
use crate::memberships::describe_membership;
use crate::{Mapping, ReadSettings};
use serde_json::{Value, json};
use sojourn_proto::v1;

fn memberships(signal: &v1::Signal) -> String {
    Vec::from_iter(signal.member_of.iter().map(describe_membership)).join(", ")
}

fn document(member_of: &str) -> Result<Definition, String> {
    let start = "type: '\"app.changed\"'\ncustomer: { user_id: '\"1\"' }";
    Definition::parse(&format!("{start}\nmember_of: {member_of}"))
}

/// The memberships in a request's event, or why it is invalid.
fn map_request(definition: &Definition, body: &Value) -> String {
    let request = Request { body: body.to_string().into_bytes(), ..Request::default() };
    let mut items = preview::map_request_by_document("app", definition, &request).unwrap().items;
    match items.remove(0).event {
        Ok(event) => memberships(&event.signal),
        Err(SkipReason::Invalid(why)) => why,
        Err(other) => panic!("{other:?}"),
    }
}

#[test]
fn a_hook_document_maps_an_account_a_role_and_a_departure() {
    let definition = document("{ account_id: body.team, role: body.role, left: body.removed }");
    let definition = definition.unwrap();

    for (body, expected) in [
        (json!({ "team": "acme", "role": "admin" }), "joins account acme as admin"),
        (json!({ "team": 17, "role": null, "removed": false }), "joins account 17"),
        (json!({ "team": "acme", "role": "admin", "removed": true }), "leaves account acme"),
        (json!({ "role": "admin" }), ""),
        (json!({ "team": "undefined" }), ""),
    ] {
        assert_eq!(map_request(&definition, &body), expected, "{body}");
    }

    let unclear = map_request(&definition, &json!({ "team": "acme", "removed": "yes" }));
    assert!(unclear.starts_with("member_of.left: expected true or false"), "{unclear}");
    assert!(document("{ role: body.role }").unwrap_err().contains("`account_id` is missing"));
}

#[test]
fn a_hook_document_maps_a_list_of_accounts_even_if_some_lack_a_field() {
    let definition =
        document("{ each: item.teams, account_id: item.id, role: item.role }").unwrap();
    let teams = json!([{ "id": "a", "role": "admin" }, { "id": "b" }, {}, { "id": "a" }]);
    let mapped = map_request(&definition, &json!({ "id": "event", "teams": teams }));
    assert_eq!(mapped, "joins account a as admin, joins account b");
    assert_eq!(map_request(&definition, &json!({ "id": "event" })), "");

    let teams = Vec::from_iter((1..=101).map(|id| json!({ "id": id })));
    let too_many = map_request(&definition, &json!({ "teams": teams }));
    assert_eq!(too_many, "member_of: expected at most 100 accounts");
}

fn map_call(accounts: bool, call: &Value) -> Event {
    let write_key = Some(v1::WriteKey { accounts, ..v1::WriteKey::default() });
    let hook = v1::Hook { name: "app".to_owned(), write_key, ..v1::Hook::default() };
    let body = json!({ "batch": [call] }).to_string();
    let source = Source { hook: &hook, identity: None, now: 0 };
    let items = Envelope::parse(body.as_bytes()).unwrap().map_calls(source, None, "request");
    items.unwrap().items.remove(0).event.unwrap()
}

fn parse_json(bytes: &[u8]) -> Value {
    serde_json::from_slice(bytes).unwrap()
}

#[test]
fn a_group_call_adds_a_member_and_describes_the_account_only_if_that_was_chosen() {
    let traits = json!({ "name": "Acme", "role": "admin", "email": "billing@acme.example" });
    let call = json!({ "type": "group", "userId": "1", "groupId": "acme", "traits": traits });

    let plain = map_call(false, &call);
    assert!(plain.signal.member_of.is_empty() && plain.account_signal.is_none());

    let chosen = map_call(true, &call);
    assert_eq!(memberships(&chosen.signal), "joins account acme as admin");
    assert_eq!(v1::Signal { member_of: Vec::new(), ..chosen.signal }, plain.signal);
    let account = chosen.account_signal.unwrap();
    assert_eq!(account.r#type, "app.account.group");
    assert_eq!(parse_json(&account.attributes), json!({ "name": "Acme" }));

    let nobody = map_call(true, &json!({ "type": "group", "anonymousId": "x", "groupId": "acme" }));
    assert!(nobody.signal.member_of.is_empty() && nobody.account_signal.is_some());
}

#[test]
fn a_track_call_reaches_its_account_without_personal_data_and_only_some_change_a_membership() {
    let properties = json!({ "role": "Owner", "email": "ada@x.org", "trial_plan_name": "Team" });
    for (name, expected) in [
        ("Account Added User", "joins account acme as Owner"),
        ("Signed Up", "joins account acme as Owner"),
        ("Account Removed User", "leaves account acme"),
        ("Source Connected", ""),
    ] {
        let call = json!({
            "type": "track", "userId": "1", "event": name, "properties": properties,
            "context": { "groupId": "acme", "ip": "192.0.2.1" },
        });
        let event = map_call(true, &call);
        assert_eq!(memberships(&event.signal), expected);

        let account = event.account_signal.unwrap();
        assert_eq!(account.r#type, format!("app.account.{}", name.replace(' ', "_")));
        assert_eq!(parse_json(&account.data), json!({ "event": name, "trial_plan_name": "Team" }));
        let key = v1::Identifier { name: "account_id".to_owned(), value: "acme".to_owned() };
        assert_eq!(account.identifiers, [key]);
    }
}

fn read_file(name: &str, text: &str, keys: &str) -> Result<Vec<String>, String> {
    let toml = format!("type = 'event'\ncustomer = ['user_id=user']\n{keys}");
    let (file, mut settings) = ReadSettings::parse_toml(&toml)?;
    settings.mapping = Mapping::from_file(file)?;
    let opened = settings.open_bytes(name, text.to_owned().into());
    let mut reader = opened.map_err(|error| error.to_string())?;

    let mut rows = Vec::new();
    while let Some(row) = reader.next_row()? {
        rows.push(memberships(&row.signal.map_err(|error| error.to_string())?.wire));
    }
    Ok(rows)
}

#[test]
fn tables_and_json_records_give_the_same_memberships() {
    let keys = "account = 'team'\nrole = 'role'\nleft = 'event=removed'";
    let table = "user,event,team,role\n1,added,17.0,admin\n1,Removed,17,admin\n2,added,,\n";
    let records = r#"{"user": 1, "event": "added", "team": 17.0, "role": "admin"}
        {"user": 1, "event": "Removed", "team": "17", "role": "admin"}
        {"user": 2, "event": "added", "team": null}"#;

    let expected = ["joins account 17 as admin", "leaves account 17", ""];
    assert_eq!(read_file("a.csv", table, keys).unwrap(), expected);
    assert_eq!(read_file("a.jsonl", records, keys).unwrap(), expected);
    assert_eq!(read_file("a.csv", table, "").unwrap(), [""; 3]);

    for (keys, error) in [
        ("role = 'role'", "need --account"),
        ("account = 'company'", "does not exist"),
        ("account = 'team'\nleft = 'event'", "COLUMN=VALUE"),
        ("account = 'team'\nleft = ['event=removed', 'deactivated']", "COLUMN=VALUE"),
        ("account = 'team'\nleft = ['event=removed', 'status=gone']", "does not exist"),
    ] {
        assert!(read_file("a.csv", table, keys).unwrap_err().contains(error), "{keys}");
    }
}

#[test]
fn a_row_that_matches_any_selector_is_a_departure() {
    let keys = "account = 'team'\nleft = ['event=removed', 'event=deactivated', 'seat=revoked']";
    let table =
        "user,event,team,seat\n1,removed,a,\n2,deactivated,a,\n3,edited,a,revoked\n4,added,a,\n";
    let records = r#"{"user": 1, "event": "removed", "team": "a"}
        {"user": 2, "event": "deactivated", "team": "a"}
        {"user": 3, "event": "edited", "team": "a", "seat": "revoked"}
        {"user": 4, "event": "added", "team": "a"}"#;

    let expected = ["leaves account a", "leaves account a", "leaves account a", "joins account a"];
    assert_eq!(read_file("a.csv", table, keys).unwrap(), expected);
    assert_eq!(read_file("a.jsonl", records, keys).unwrap(), expected);
}

#[test]
fn a_placeholder_for_a_group_reaches_no_account() {
    for group in ["undefined", "0", "-1", "guest", "[object Object]", "{{ team.id }}"] {
        let event = map_call(true, &json!({ "type": "group", "userId": "ada", "groupId": group }));
        assert!(event.signal.member_of.is_empty() && event.account_signal.is_none(), "{group}");
    }
}
