use super::*;
use crate::executions::event::Action;
use crate::language::action_kind::ActionKind;
use crate::language::compile::{CompileContext, Journey};
use std::sync::Arc;

const CRM: &str = r#"
headers: { X-Org: 42 }
error: body.message
operations:
  update:
    inputs:
      record: The module
      id: The record's ID
      fields: { type: map }
      note: { optional: true }
      rank: { type: number, default: 1 }
    method: put
    path: /v2/{{ record }}/{{ id }}
    query: { note: "{{ note }}" }
    headers: { X-Note: "{{ note }}", Idempotency-Key: "{{ idempotency_key }}" }
    json: { data: ["{{ fields }}"], rank: "{{ rank }}", extra: { note: "{{ note }}" } }
    done: body.code == "SUCCESS"
    retry: body.code == "BUSY"
    result: body.details
    order_by: [record, id]
  charge:
    inputs: { fields: { type: map } }
    form: fields
    done: status == 200 || status == 409
  sms:
    inputs: { to: The number }
    recipient: to
    json: '{"To": to}'
"#;

fn crm() -> Definition {
    Definition::parse(CRM).unwrap()
}

fn action(kind: ActionKind, body: &str) -> Action {
    Action {
        place: "stage/one/enter/0".into(),
        kind,
        to: "crm".into(),
        body: body.into(),
        awaited: None,
        fingerprint: None,
        trace: None,
    }
}

fn update(id: &str, more: &str) -> Action {
    let id = Value::String(id.into()).to_json();
    let body = format!(r#"{{"record":"Leads","id":{id},"fields":{{"a":1}}{more}}}"#);
    action(ActionKind::Update, &body)
}

fn request(action: &Action) -> Result<Request, String> {
    crm().prepare_call(action)?.request("key", Vec::new())
}

fn pairs(list: &[(&str, &str)]) -> Vec<(String, String)> {
    list.iter().map(|&(a, b)| (a.into(), b.into())).collect()
}

#[test]
fn a_request_leaves_out_omitted_inputs_and_preserves_value_types() {
    let expected = Request {
        method: "PUT".into(),
        path: "/v2/Leads/7".into(),
        query: Vec::new(),
        headers: pairs(&[("x-org", "42"), ("idempotency-key", "key")]),
        payload: Payload::Json(br#"{"data":[{"a":1}],"rank":1}"#.to_vec()),
    };
    assert_eq!(request(&update("7", "")), Ok(expected));
    let full = request(&update("7", r#","note":"a&b","rank":"5""#)).unwrap();
    assert_eq!(full.query, pairs(&[("note", "a&b")]));
    let json = br#"{"data":[{"a":1}],"extra":{"note":"a&b"},"rank":5}"#;
    assert_eq!(full.payload, Payload::Json(json.to_vec()));
}

#[test]
fn input_values_cannot_escape_the_url_path_or_inject_a_header() {
    for (id, segment) in [("a/b?c#d", "a%2Fb%3Fc%23d"), ("%2e%2e", "%252e%252e")] {
        let path = request(&update(id, "")).unwrap().path;
        assert_eq!(path, format!("/v2/Leads/{segment}"));
    }
    for id in ["", ".", "..", "../users", "a\\..\\b", "//other"] {
        assert!(request(&update(id, "")).is_err(), "{id:?}");
    }
    let why = request(&update("7", r#","note":"a\r\nX-Admin: 1""#)).unwrap_err();
    assert!(why.contains("line break"), "{why}");
}

#[test]
fn nested_form_fields_use_bracket_notation() {
    let form = |fields: &str| {
        let body = format!(r#"{{"operation":"charge","fields":{fields}}}"#);
        request(&action(ActionKind::Webhook, &body)).map(|request| request.payload)
    };
    let expected = pairs(&[("a[b]", "1"), ("c[0]", "true")]);
    assert_eq!(form(r#"{"a":{"b":1},"c":[true]}"#), Ok(Payload::Form(expected)));
    assert!(form(r#"{"a":{"b][c":1}}"#).is_err());
}

#[test]
fn an_input_with_slashes_spans_url_segments_but_cannot_escape_the_path() {
    let text = "operations: { create: { inputs: { record: { slashes: true }, id: x }, path: '/v1/{{ record }}/{{ id }}' } }";
    let definition = Definition::parse(text).unwrap();
    let path = |record: &str| {
        let body = serde_json::json!({ "record": record, "id": "a/b" }).to_string();
        let call = definition.prepare_call(&action(ActionKind::Create, &body))?;
        call.request("key", Vec::new()).map(|request| request.path)
    };
    assert_eq!(path("portal/a b?").as_deref(), Ok("/v1/portal/a%20b%3F/a%2Fb"));
    for record in ["../a", "a/..", "a/./b", "/a", "a/", "a//b", "a\\..\\b", "a/..;/b", "%2e%2e/a"] {
        assert!(path(record).is_err(), "{record}");
    }
}

#[test]
fn a_definition_reports_the_credentials_it_needs() {
    let oauth = |more: &str| format!("auth: {{ oauth2: {{ token_url: u, {more} }} }}");
    for (text, credentials) in [
        ("auth: { basic: { username: api } }".to_owned(), "password"),
        ("auth: { basic: { password: '' } }".to_owned(), "username"),
        ("auth: { basic: {} }".to_owned(), "username password"),
        (oauth("client_id: a"), "client_secret refresh_token"),
        (oauth("client_id: a, params: {}"), "client_secret refresh_token"),
        (oauth("grant: jwt_bearer"), "private_key"),
        ("busy: status == 477".to_owned(), ""),
        ("operations: { a: { retry_after: '2' } }".to_owned(), ""),
        ("operations: { a: { inputs: { b: { slashes: false } } } }".to_owned(), ""),
        (CRM.to_owned(), ""),
    ] {
        let definition = Definition::parse(&text).unwrap();
        assert_eq!(definition.credentials().join(" "), credentials, "{text}");
    }

    for (text, problem) in [
        ("operations: { a: { inputs: { b: { slashes: true } } } }".to_owned(), "has no effect"),
        ("auth: { basic: { username: a, password: b } }".to_owned(), "as a credential"),
        (oauth("grant: client_credentials"), "`client_id`"),
        (oauth("client_id: a, audience: b"), "under `params`"),
        (oauth("client_id: a, params: { client_secret: b }"), "cannot be set"),
        (oauth("grant: jwt_bearer, client_auth: basic"), "does not apply"),
    ] {
        let error = Definition::parse(&text).unwrap_err();
        assert!(error.contains(problem), "{text}: {error}");
    }
}

#[test]
fn response_rules_choose_between_success_retry_and_failure() {
    let crm = crm();
    let judge = |action: &Action, status, body: &str| {
        crm.prepare_call(action).unwrap().classify_response(&Response {
            status,
            headers: Value::Null,
            body: Value::from_json(body.as_bytes()).unwrap(),
        })
    };

    let update = update("7", "");
    let success = r#"{"code":"SUCCESS","details":5,"message":"m"}"#;
    assert_eq!(judge(&update, 200, success), ResponseVerdict::Done(Ok(Value::Int(5))));
    let missing = judge(&update, 200, r#"{"code":"SUCCESS"}"#);
    assert!(matches!(missing, ResponseVerdict::Done(Err(_))), "{missing:?}");

    for (status, body, retried) in [
        (207, r#"{"code":"INVALID","message":"m"}"#, false),
        (200, r#"{"message":"m"}"#, false),
        (200, r#"{"code":"BUSY","message":"m"}"#, true),
        (404, success, false),
        (500, success, false),
        (502, r#""m""#, true),
        (401, success, true),
        (429, success, true),
    ] {
        let expected = if retried { ResponseVerdict::Retry } else { ResponseVerdict::Failed };
        assert_eq!(judge(&update, status, body), expected("m".into()), "{status} {body}");
    }

    let charge = action(ActionKind::Webhook, r#"{"operation":"charge","fields":{}}"#);
    assert_eq!(judge(&charge, 409, "1"), ResponseVerdict::Done(Ok(Value::Int(1))));
}

#[test]
fn a_webhooks_record_key_is_found_with_or_without_an_endpoint_definition() {
    let expected = Some(vec!["Leads".to_owned(), "7".to_owned()]);
    assert_eq!(record_key(Some(&crm()), &update("7", "")), expected);
    assert_eq!(record_key(None, &update("7", "")), expected);
    for kind in [ActionKind::Create, ActionKind::Webhook] {
        assert_eq!(record_key(None, &action(kind, r#"{"record":"Notes"}"#)), None);
    }
}

#[test]
fn invalid_definitions_name_the_line_and_the_cause() {
    for (text, expected) in [
        ("operation: {}", "line 1: unknown key `operation`; did you mean `operations`?"),
        ("headers:\n  Host: other", "line 2: the header `Host` cannot be set"),
        ("headers: { Authorization: abc }", "under `auth`"),
        ("auth: { oauth2: { client_id: 1 } }", "missing field `token_url`"),
        ("auth: {}", "exactly one"),
        ("done: boddy.ok", "did you mean `body`?"),
        ("operations: { a: { path: '@other' } }", "must start with `/`"),
        ("operations: { a: { path: /x/../y } }", "must start with `/`"),
        ("operations: { a: { path: '/{{ id }}' } }", "`id` is not defined"),
        ("operations: { a: { method: GET, json: {} } }", "has no body"),
        ("operations: { a: { recipient: to } }", "required text input"),
        ("operations: { a: { inputs: { status: x } } }", "reserved"),
    ] {
        let why = Definition::parse(text).unwrap_err();
        assert!(why.contains(expected), "{text}: {why}");
    }
}

#[test]
fn publishing_checks_operations_and_inputs() {
    let known = CompileContext {
        endpoints: Some(["crm".to_owned(), "plain".to_owned()].into()),
        definitions: [("crm".to_owned(), Arc::new(crm()))].into(),
        ..CompileContext::default()
    };
    let compile = |action: &str| {
        let text = format!(
            "journey: j\nentry: [{{ on: a.b }}]\nstages:\n  - stage: s\n    end: done\n    enter:\n      - {action}"
        );
        let problems = Journey::compile(&text, &known).err().unwrap_or_default();
        let messages: Vec<String> = problems.into_iter().map(|p| p.message).collect();
        messages.join("\n")
    };

    assert_eq!(compile("update: { to: crm, record: a, id: 1, fields: { b: c } }"), "");
    assert_eq!(compile("webhook: { to: crm, operation: sms, body: { to: x } }"), "");

    for (action, expected) in [
        ("tag: { to: crm }", "no operation `tag`"),
        ("webhook: { to: crm, operation: smss }", "did you mean `sms`?"),
        ("webhook: { to: crm, operation: sms }", "needs the input `to`"),
        ("webhook: { to: crm, operation: sms, body: { to: x, cc: y } }", "no input `cc`"),
        ("webhook: { to: crm, operation: '{{ customer.op }}' }", "fixed name"),
        ("webhook: { to: crm, body: { operation: '{{ customer.op }}' } }", "fixed name"),
        ("webhook: { to: plain, operation: sms }", "has no operations"),
        ("create: { to: crm, operation: sms }", "needs a `webhook` action"),
        ("update: { to: crm, record: a, id: 1, fields: '{{ customer.x }}' }", "must be a map"),
    ] {
        let problems = compile(action);
        assert!(problems.contains(expected), "{action}: {problems}");
    }
}
