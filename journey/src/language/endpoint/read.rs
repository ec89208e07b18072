//! Parses and validates an endpoint definition.

mod auth;

use super::request::IDEMPOTENCY_KEY;
use super::response::RESPONSE_NAMES;
use super::shape::{JsonTemplate, Piece, TextTemplate, parse_restricted_expression};
use super::{
    Auth, Definition, Encoding, Input, InputKind, MAX_OPERATIONS, OPERATION, Operation,
    ResponseRules,
};
use crate::data::value::Value;
use crate::language::definition::is_slug;
use crate::language::document::{self, Node, NodeKind};
use crate::language::expr::Expression;
use crate::problem::shorten;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};

const METHODS: [&str; 5] = ["GET", "POST", "PUT", "PATCH", "DELETE"];
/// Headers that control routing or framing.
const TRANSPORT_HEADERS: [&str; 6] =
    ["host", "content-length", "transfer-encoding", "connection", "upgrade", "te"];
/// Names that an input cannot have, because actions or expressions already use them.
const RESERVED_INPUT_NAMES: [&str; 6] =
    [OPERATION, IDEMPOTENCY_KEY, "await", "status", "headers", "body"];

type Entries<'a> = Vec<(&'a str, &'a Node)>;

/// A map whose keys have been checked.
struct Fields<'a>(Entries<'a>);

fn error_at(node: &Node, message: impl std::fmt::Display) -> String {
    format!("line {}: {message}", node.line)
}

fn read_entries(node: &Node) -> Result<Entries<'_>, String> {
    let map = match &node.kind {
        NodeKind::Map(map) => map.as_slice(),
        NodeKind::Null => &[],
        _ => {
            return Err(error_at(node, format!("expected a map, found {}", node.describe())));
        }
    };
    let mut seen = BTreeSet::new();
    match map.iter().find(|(key, _)| !seen.insert(key.name.clone())) {
        Some((key, _)) => {
            Err(format!("line {}: the key `{}` appears twice", key.line, shorten(&key.name)))
        }
        None => Ok(map.iter().map(|(k, v)| (k.name.as_str(), v)).collect()),
    }
}

fn read_text(node: &Node) -> Result<String, String> {
    match (&node.kind, &node.plain) {
        (NodeKind::Text(text), _) | (_, Some(text)) => Ok(text.clone()),
        (NodeKind::Map(_), _) => Err(error_at(
            node,
            "expected text, found a map; text that starts with `{` needs quotes",
        )),
        _ => Err(error_at(node, format!("expected text, found {}", node.describe()))),
    }
}

fn read_value(node: &Node) -> Result<Value, String> {
    node.clone().value().map_err(|why| error_at(node, why))
}

fn deserialize_value<T: DeserializeOwned>(node: &Node, value: &Value) -> Result<T, String> {
    let json: serde_json::Value =
        serde_json::from_str(&value.to_json()).map_err(|error| error_at(node, error))?;
    serde_json::from_value(json).map_err(|error| error_at(node, error))
}

impl<'a> Fields<'a> {
    fn read(node: &'a Node, keys: &[&str]) -> Result<Fields<'a>, String> {
        let all = read_entries(node)?;
        match all.iter().find(|(key, _)| !keys.contains(key)) {
            Some((key, value)) => {
                let help = super::suggest_known_name(key, "keys", keys.iter().copied());
                Err(error_at(value, format!("unknown key `{}`; {help}", shorten(key))))
            }
            None => Ok(Fields(all)),
        }
    }

    fn get(&self, key: &str) -> Option<&'a Node> {
        let found = self.0.iter().find(|(name, _)| *name == key);
        found.map(|(_, node)| *node)
    }

    fn text(&self, key: &str) -> Result<Option<String>, String> {
        self.get(key).map(read_text).transpose()
    }

    fn entries(&self, key: &str) -> Result<Entries<'a>, String> {
        self.get(key).map_or(Ok(Vec::new()), read_entries)
    }

    fn flag(&self, key: &str) -> Result<bool, String> {
        match self.get(key).map(|node| (node, &node.kind)) {
            None => Ok(false),
            Some((_, NodeKind::Bool(flag))) => Ok(*flag),
            Some((node, _)) => Err(error_at(node, format!("`{key}` must be true or false"))),
        }
    }

    fn parse_response_rules(&self, inputs: &[&str]) -> Result<ResponseRules, String> {
        let names = [&RESPONSE_NAMES[..], inputs].concat();
        let rule = |key| {
            let read = |node: &Node| {
                parse_restricted_expression(&read_text(node)?, &names)
                    .map_err(|why| error_at(node, why))
            };
            self.get(key).map(read).transpose()
        };
        Ok(ResponseRules {
            done: rule("done")?,
            retry: rule("retry")?,
            busy: rule("busy")?,
            retry_after: rule("retry_after")?,
            error: rule("error")?,
            result: rule("result")?,
            unsubscribed: rule("unsubscribed")?,
        })
    }
}

pub(super) fn parse_definition(source: &str) -> Result<Definition, String> {
    let root = document::read(source)
        .map_err(|unreadable| format!("line {}: {}", unreadable.line, unreadable.message))?;
    let keys = [
        "auth",
        "secret_url",
        "headers",
        "query",
        "done",
        "retry",
        "busy",
        "retry_after",
        "error",
        "result",
        "operations",
    ];
    let fields = Fields::read(&root, &keys)?;

    let auth = fields.get("auth").map(auth::read).transpose()?;
    let mut headers = Vec::new();
    let mut query = Vec::new();
    for (name, node) in fields.entries("headers")? {
        check_header(name, auth.as_ref()).map_err(|why| error_at(node, why))?;
        headers.push((name.to_ascii_lowercase(), read_constant(node)?));
    }
    for (name, node) in fields.entries("query")? {
        query.push((name.to_owned(), read_constant(node)?));
    }

    let written = fields.entries("operations")?;
    if let Some((_, node)) = written.get(MAX_OPERATIONS) {
        let message = format!("an endpoint can have at most {MAX_OPERATIONS} operations");
        return Err(error_at(node, message));
    }
    let mut operations = Vec::new();
    for (name, node) in written {
        operations.push(parse_operation(name, node, auth.as_ref())?);
    }

    Ok(Definition {
        source: source.to_owned(),
        auth,
        operations,
        secret_url: fields.flag("secret_url")?,
        headers,
        query,
        rules: fields.parse_response_rules(&[])?,
    })
}

fn read_constant(node: &Node) -> Result<String, String> {
    let text = read_text(node)?;
    if text.contains("{{") || text.contains(char::is_control) {
        let message = "expected a single line of fixed text; only operations can use `{{ }}`";
        return Err(error_at(node, message));
    }
    Ok(text)
}

fn check_header_name(name: &str) -> Result<(), String> {
    let is_token = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    if name.is_empty() || !name.chars().all(is_token) {
        return Err(format!("`{}` is not a valid header name", shorten(name)));
    }
    if TRANSPORT_HEADERS.contains(&name.to_ascii_lowercase().as_str()) {
        return Err(format!("the header `{name}` cannot be set"));
    }
    Ok(())
}

fn check_header(name: &str, auth: Option<&Auth>) -> Result<(), String> {
    check_header_name(name)?;
    let custom = match auth {
        Some(Auth::Header(header)) => Some(&header.name),
        Some(Auth::OAuth2(oauth)) => oauth.header.as_ref(),
        Some(Auth::Basic(_)) | None => None,
    };
    let is_auth = custom.is_some_and(|custom| custom.eq_ignore_ascii_case(name));
    if is_auth || name.eq_ignore_ascii_case("authorization") {
        return Err(format!(
            "set the header `{name}` under `auth`, which keeps its secret out of the definition"
        ));
    }
    Ok(())
}

fn check_name(what: &str, name: &str, node: &Node) -> Result<(), String> {
    if is_slug(name) {
        return Ok(());
    }
    let message = format!(
        "`{}` is not a valid {what} name: use up to 32 lowercase letters, digits and underscores, starting with a letter",
        shorten(name)
    );
    Err(error_at(node, message))
}

fn parse_input(name: &str, node: &Node) -> Result<Input, String> {
    check_name("input", name, node)?;
    if RESERVED_INPUT_NAMES.contains(&name) {
        return Err(error_at(node, format!("`{name}` is reserved; rename the input")));
    }

    let mut input = Input {
        name: name.to_owned(),
        description: String::new(),
        kind: InputKind::Text,
        optional: false,
        default: None,
        slashes: false,
    };
    if let NodeKind::Text(description) = &node.kind {
        input.description.clone_from(description);
        return Ok(input);
    }

    let keys = ["description", "type", "optional", "default", "slashes"];
    let fields = Fields::read(node, &keys)?;
    input.slashes = fields.flag("slashes")?;
    input.description = fields.text("description")?.unwrap_or_default();
    if let Some(kind) = fields.get("type") {
        input.kind = deserialize_value(kind, &read_value(kind)?)?;
    }
    if let Some(default) = fields.get("default") {
        let converted = input.convert(read_value(default)?);
        input.default = Some(converted.map_err(|why| error_at(default, why))?);
    }
    input.optional = fields.flag("optional")? || input.default.is_some();
    Ok(input)
}

fn parse_path_template(node: &Node, names: &[&str]) -> Result<TextTemplate, String> {
    let path = TextTemplate::read(&read_text(node)?, names).map_err(|why| error_at(node, why))?;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/-._~:@!$&'()*+,;=".contains(c);
    let is_valid = |piece: &Piece| match piece {
        Piece::Literal(literal) => literal.chars().all(is_plain),
        Piece::Value(_) => true,
    };
    let has_dots = path.source.split('/').any(|s| s == "." || s == "..");
    if !path.source.starts_with('/') || has_dots || !path.pieces.iter().all(is_valid) {
        let message = "a path must start with `/` and cannot contain `..`, `%`, `#`, `?` or spaces; put parameters under `query`";
        return Err(error_at(node, message));
    }
    Ok(path)
}

/// A body or query: a map or list of templates, or one expression.
fn parse_json_template(node: &Node, names: &[&str]) -> Result<JsonTemplate, String> {
    let read = match read_value(node)? {
        Value::String(source) if !source.trim_start().starts_with("{{") => {
            parse_restricted_expression(&source, names)
                .map(|whole| JsonTemplate::Value(Box::new(whole)))
        }
        other => JsonTemplate::read(other, names),
    };
    read.map_err(|why| error_at(node, why))
}

fn parse_operation(name: &str, node: &Node, auth: Option<&Auth>) -> Result<Operation, String> {
    check_name("operation", name, node)?;
    let keys = [
        "description",
        "inputs",
        "recipient",
        "method",
        "path",
        "query",
        "headers",
        "json",
        "form",
        "order_by",
        "done",
        "retry",
        "busy",
        "retry_after",
        "error",
        "result",
        "unsubscribed",
    ];
    let fields = Fields::read(node, &keys)?;

    let mut inputs = Vec::new();
    for (name, node) in fields.entries("inputs")? {
        inputs.push(parse_input(name, node)?);
    }
    let declared: Vec<&str> = inputs.iter().map(|input| input.name.as_str()).collect();
    let names = [&declared[..], &[IDEMPOTENCY_KEY][..]].concat();

    let method =
        fields.text("method")?.map_or_else(|| "POST".to_owned(), |m| m.to_ascii_uppercase());
    if !METHODS.contains(&method.as_str()) {
        return Err(error_at(node, format!("`method` must be one of {}", METHODS.join(", "))));
    }
    let body = match (fields.get("json"), fields.get("form")) {
        (None, None) => None,
        (Some(_), Some(form)) => {
            return Err(error_at(form, "use either `json` or `form`, not both"));
        }
        _ if method == "GET" => {
            return Err(error_at(node, "a GET request has no body; use `query`"));
        }
        (Some(json), None) => Some((Encoding::Json, parse_json_template(json, &names)?)),
        (None, Some(form)) => Some((Encoding::Form, parse_json_template(form, &names)?)),
    };

    let mut headers = Vec::new();
    for (name, node) in fields.entries("headers")? {
        check_header(name, auth).map_err(|why| error_at(node, why))?;
        let value = JsonTemplate::read(Value::String(read_text(node)?), &names);
        headers.push((name.to_ascii_lowercase(), value.map_err(|why| error_at(node, why))?));
    }

    let order_by = ordering_keys(fields.get("order_by"), &declared)?;

    let recipient = fields.text("recipient")?;
    let is_address = |input: &Input| {
        Some(&input.name) == recipient.as_ref() && !input.optional && input.kind == InputKind::Text
    };
    if recipient.is_some() && !inputs.iter().any(is_address) {
        return Err(error_at(node, "`recipient` must name a required text input"));
    }
    if let Some(rule) = fields.get("unsubscribed")
        && recipient.is_none()
    {
        return Err(error_at(rule, "`unsubscribed` needs `recipient`"));
    }

    let path = match fields.get("path") {
        Some(node) => parse_path_template(node, &names)?,
        None => TextTemplate::read("", &names)?,
    };
    let is_in_path = |name: &str| {
        path.pieces.iter().any(|piece| matches!(piece, Piece::Value(value) if value.source == name))
    };
    if let Some(Input { name, .. }) =
        inputs.iter().find(|one| one.slashes && !is_in_path(&one.name))
    {
        let why = format!("`slashes` has no effect unless `path` contains `{{{{ {name} }}}}`");
        return Err(error_at(node, why));
    }

    Ok(Operation {
        name: name.to_owned(),
        description: fields.text("description")?.unwrap_or_default(),
        method,
        recipient,
        path,
        query: match fields.get("query") {
            Some(node) => parse_json_template(node, &names)?,
            None => JsonTemplate::Map(BTreeMap::new()),
        },
        headers,
        body,
        order_by,
        rules: fields.parse_response_rules(&declared)?,
        inputs,
    })
}

/// Reads `order_by`, which is one expression over the `declared` inputs or a list of them.
fn ordering_keys(written: Option<&Node>, declared: &[&str]) -> Result<Vec<Expression>, String> {
    let keys = match written {
        None => &[][..],
        Some(node) => match &node.kind {
            NodeKind::List(keys) => keys.as_slice(),
            _ => std::slice::from_ref(node),
        },
    };
    keys.iter()
        .map(|key| {
            parse_restricted_expression(&read_text(key)?, declared)
                .map_err(|why| error_at(key, why))
        })
        .collect()
}
