//! Builds the request of a call. Inputs only ever become values: they cannot change the host, leave
//! the operation's path or add a header.

use super::shape::{Piece, TemplateValues};
use super::{Call, Encoding, Operation};
use crate::data::value::Value;
use crate::language::template::url::escape;
use crate::problem::shorten;

/// The name under which templates read the action's idempotency key.
pub(super) const IDEMPOTENCY_KEY: &str = "idempotency_key";

/// An HTTP request, relative to the endpoint's URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    pub method: String,
    /// The percent-encoded path to append to the URL. It is empty or starts with a slash.
    pub path: String,
    /// Query parameters, not yet encoded.
    pub query: Vec<(String, String)>,
    /// Headers with lowercase names. A later one replaces an earlier one of the same name.
    pub headers: Vec<(String, String)>,
    pub payload: Payload,
}

/// The body of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Payload {
    Empty,
    Json(Vec<u8>),
    /// Form fields, not yet encoded.
    Form(Vec<(String, String)>),
}

impl Call<'_> {
    /// Builds the request. An endpoint without operations is sent `plain` as JSON.
    ///
    /// # Errors
    /// A template cannot be evaluated, or a value is not allowed in a path or header.
    pub fn request(&self, idempotency_key: &str, plain: Vec<u8>) -> Result<Request, String> {
        let mut request = Request {
            method: "POST".to_owned(),
            path: String::new(),
            query: self.definition.query.clone(),
            headers: self.definition.headers.clone(),
            payload: Payload::Json(plain),
        };
        let Some(operation) = self.operation else {
            return Ok(request);
        };

        let key = Value::String(idempotency_key.to_owned());
        let mut bindings = self.bindings();
        bindings.push((IDEMPOTENCY_KEY, &key));
        let values = TemplateValues { bindings: &bindings };

        request.method.clone_from(&operation.method);
        request.path = render_path(operation, &values)?;
        let query = to_form_fields("query", operation.query.fill(&values)?)?;
        request.query.extend(query);
        for (name, shape) in &operation.headers {
            let Some(value) = shape.fill(&values)?.map(|value| value.to_text()) else {
                continue;
            };
            if value.contains(char::is_control) {
                return Err(format!(
                    "the value for the header `{name}` contains a line break or another control character"
                ));
            }
            request.headers.push((name.clone(), value));
        }

        request.payload = match &operation.body {
            None => Payload::Empty,
            Some((Encoding::Form, shape)) => {
                Payload::Form(to_form_fields("form", shape.fill(&values)?)?)
            }
            Some((Encoding::Json, shape)) => {
                let json = shape.fill(&values)?.map(|value| value.to_json());
                Payload::Json(json.unwrap_or_else(|| "{}".to_owned()).into_bytes())
            }
        };
        Ok(request)
    }
}

fn render_path(operation: &Operation, values: &TemplateValues<'_>) -> Result<String, String> {
    let mut path = String::new();
    for piece in &operation.path.pieces {
        match piece {
            Piece::Literal(literal) => path.push_str(literal),
            Piece::Value(expression) => {
                let value = values.eval(expression)?.unwrap_or(Value::Null).to_text();
                // Some servers decode a path before they resolve it, so encoding the slashes is not
                // enough.
                let mut segments = value.split(['/', '\\']);
                if segments.any(|segment| segment.chars().all(|c| c == '.')) {
                    return Err(format!(
                        "`{}` is {:?}, which is not allowed in a path",
                        expression.source,
                        shorten(&value)
                    ));
                }

                let keeps_slashes =
                    operation.inputs.iter().any(|one| one.slashes && one.name == expression.source);
                // Some servers ignore what follows a semicolon in a segment, and some decode a path
                // twice.
                if keeps_slashes && value.contains([';', '%']) {
                    return Err(format!(
                        "`{}` is {:?}, but a path with slashes cannot contain `;` or `%`",
                        expression.source,
                        shorten(&value)
                    ));
                }
                path.push_str(&escape(&value, if keeps_slashes { "/" } else { "" }));
            }
        }
    }
    Ok(path)
}

/// Flattens a map into form fields, writing nested values as `a[b]` and `a[0]`.
fn to_form_fields(what: &str, value: Option<Value>) -> Result<Vec<(String, String)>, String> {
    fn add_form_field(
        name: String,
        value: Value,
        fields: &mut Vec<(String, String)>,
    ) -> Result<(), String> {
        match value {
            Value::Map(map) => map.into_iter().try_for_each(|(key, value)| {
                if key.contains(['[', ']']) {
                    return Err(format!(
                        "the key {:?} of `{name}` cannot contain square brackets",
                        shorten(&key)
                    ));
                }
                add_form_field(format!("{name}[{key}]"), value, fields)
            }),
            Value::List(list) => (list.into_iter().enumerate())
                .try_for_each(|(n, value)| add_form_field(format!("{name}[{n}]"), value, fields)),
            scalar => {
                fields.push((name, scalar.to_text()));
                Ok(())
            }
        }
    }

    let mut fields = Vec::new();
    match value {
        None => {}
        Some(Value::Map(map)) => {
            for (name, value) in map {
                add_form_field(name, value, &mut fields)?;
            }
        }
        Some(other) => return Err(format!("`{what}` must be a map, found {}", other.kind())),
    }
    Ok(fields)
}
