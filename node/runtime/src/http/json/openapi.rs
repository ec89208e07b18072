//! Generates the OpenAPI 3.1 document from the protos, their comments and the table of RPCs.

use super::required;
use super::schema::{self, Operation, Operations};
use crate::access::Rule;
use crate::limits;
use prost_reflect::{FieldDescriptor, FileDescriptor, Kind, MessageDescriptor};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

const DESCRIPTION: &str = "Every operation is a POST with a JSON body. Times are microseconds since 1970-01-01T00:00:00Z. \
    Integers beyond 2^53 are returned as strings. Streaming methods are available only over gRPC.";

pub fn document(operations: &Operations) -> Value {
    let mut schemas = Schemas::default();
    // Requests come first, because a message that is also used in responses must not require more
    // of a caller.
    for operation in operations.all() {
        schemas.register_message(&operation.method.input());
    }
    schemas.in_responses = true;

    let mut paths = Map::new();
    let mut tags = BTreeMap::new();
    for operation in operations.all() {
        let service = operation.method.parent_service();
        let description = proto_comment(&service.parent_file(), service.path());
        let tag = json!({ "name": service.name(), "description": description });
        tags.insert(service.name().to_owned(), tag);
        let post = describe_operation(operation, &mut schemas);
        paths.insert(operation.path.clone(), json!({ "post": post }));
    }

    json!({
        "openapi": "3.1.0",
        "info": { "title": "Sojourn", "version": env!("CARGO_PKG_VERSION"), "description": DESCRIPTION },
        "servers": [{ "url": "/" }],
        "tags": tags.into_values().collect::<Vec<_>>(),
        "paths": paths,
        "components": {
            "schemas": schemas.by_name,
            "securitySchemes": { "token": { "type": "http", "scheme": "bearer" } },
            "responses": { "Error": { "description": "The request failed.", "content": json_content(error_schema()) } },
            "parameters": { "timeout": {
                "name": "timeout",
                "in": "query",
                "description": "The deadline, in seconds.",
                "schema": {
                    "type": "integer",
                    "minimum": 1,
                    "maximum": limits::MAX_REQUEST_DEADLINE.as_secs(),
                    "default": limits::DEFAULT_REQUEST_DEADLINE.as_secs(),
                },
            } },
        },
    })
}

fn describe_operation(operation: &Operation, schemas: &mut Schemas) -> Value {
    let method = &operation.method;
    let service = method.parent_service();
    let security = match operation.rule {
        Rule::Public => json!([]),
        Rule::AnyIdentity | Rule::NodesOnly => json!([{ "token": [] }]),
        Rule::Needs(permission) => json!([{ "token": [permission.name()] }]),
    };
    let input = method.input();
    let needs_body = input.fields().any(|field| required::is_listed(&field));
    json!({
        "operationId": format!("{}{}", service.name(), method.name()),
        "tags": [service.name()],
        "summary": format!("{}.{}", service.name(), method.name()),
        "description": proto_comment(&method.parent_file(), method.path()),
        "security": security,
        "parameters": [{ "$ref": "#/components/parameters/timeout" }],
        "requestBody": { "required": needs_body, "content": json_content(schemas.register_message(&input)) },
        "responses": {
            "200": { "description": "The request succeeded.", "content": json_content(schemas.register_message(&method.output())) },
            "default": { "$ref": "#/components/responses/Error" },
        },
    })
}

fn json_content(schema: Value) -> Value {
    json!({ "application/json": { "schema": schema } })
}

fn error_schema() -> Value {
    let text = |description: &str| json!({ "type": "string", "description": description });
    json!({
        "type": "object",
        "required": ["error", "code", "reason", "fields"],
        "properties": {
            "error": text("A message for people. Its wording can change."),
            "code": text("The gRPC status code, such as NOT_FOUND."),
            "reason": text("A more specific cause for programs, or an empty string."),
            "progress": {
                "type": "object",
                "description": "With the reason `preparing`, the report's `step`, `pass` and `percent`, if known.",
                "additionalProperties": { "type": "string" },
            },
            "fields": { "type": "array", "items": {
                "type": "object",
                "required": ["field", "problem"],
                "properties": { "field": text("The path of an invalid field."), "problem": text("What is wrong with it.") },
            } },
        },
    })
}

/// The schemas of the messages that the operations use.
#[derive(Default)]
struct Schemas {
    by_name: Map<String, Value>,
    /// Whether the messages that are added from now on appear only in responses.
    in_responses: bool,
}

impl Schemas {
    /// Adds a message's schema and returns a reference to it.
    fn register_message(&mut self, message: &MessageDescriptor) -> Value {
        if message.full_name() == schema::VALUE_MESSAGE_NAME {
            return json!({});
        }
        let name = message.full_name().trim_start_matches("sojourn.v1.");
        if !self.by_name.contains_key(name) {
            // The placeholder ends the recursion of a message that contains itself.
            self.by_name.insert(name.to_owned(), Value::Null);
            let properties: Map<_, _> = (message.fields())
                .map(|field| (field.name().to_owned(), self.field_schema(&field)))
                .collect();
            let required: Vec<_> = (message.fields())
                .filter(|field| self.is_required(field))
                .map(|field| field.name().to_owned())
                .collect();
            let mut object = json!({ "type": "object", "properties": properties });
            if !required.is_empty() {
                object["required"] = required.into();
            }
            let description = proto_comment(&message.parent_file(), message.path());
            self.by_name[name] = with_description(object, description);
        }
        json!({ "$ref": format!("#/components/schemas/{name}") })
    }

    /// A response includes zeros and empty lists, so it can omit only the fields that have
    /// presence.
    fn is_required(&self, field: &FieldDescriptor) -> bool {
        required::is_listed(field) || (self.in_responses && !field.supports_presence())
    }

    fn field_schema(&mut self, field: &FieldDescriptor) -> Value {
        let schema = match field.kind() {
            _ if schema::holds_json(field) => json!({}),
            _ if schema::is_signal_time(field) => {
                json!({ "type": ["integer", "string"], "format": "int64" })
            }
            Kind::Message(entry) if field.is_map() => {
                let values = self.value_schema(&entry.map_entry_value_field().kind());
                json!({ "type": "object", "additionalProperties": values })
            }
            kind if field.is_list() => {
                json!({ "type": "array", "items": self.value_schema(&kind) })
            }
            kind => self.value_schema(&kind),
        };
        let mut description = proto_comment(&field.parent_file(), field.path());
        if let Some(oneof) = field.containing_oneof().filter(|o| !o.is_synthetic()) {
            let names: Vec<_> = oneof.fields().map(|f| f.name().to_owned()).collect();
            description = format!("{description} (at most one of: {})", names.join(", "));
        }
        with_description(schema, description.trim_start().to_owned())
    }

    fn value_schema(&mut self, kind: &Kind) -> Value {
        match kind {
            Kind::Message(message) => self.register_message(message),
            Kind::Enum(values) => {
                let names: Vec<_> = values.values().map(|v| v.name().to_owned()).collect();
                json!({ "type": "string", "enum": names })
            }
            Kind::Bool => json!({ "type": "boolean" }),
            Kind::String => json!({ "type": "string" }),
            Kind::Bytes => json!({ "type": "string", "contentEncoding": "base64" }),
            // JSON has no NaN or infinity, so they are returned as null.
            Kind::Double | Kind::Float => json!({ "type": ["number", "null"] }),
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => {
                json!({ "type": "integer", "format": "int32" })
            }
            Kind::Uint32 | Kind::Fixed32 => {
                json!({ "type": "integer", "minimum": 0, "maximum": u32::MAX })
            }
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => {
                json!({ "type": ["integer", "string"], "format": "int64", "pattern": "^-?[0-9]+$" })
            }
            Kind::Uint64 | Kind::Fixed64 => {
                json!({ "type": ["integer", "string"], "minimum": 0, "pattern": "^[0-9]+$" })
            }
        }
    }
}

fn with_description(mut schema: Value, description: String) -> Value {
    if !description.is_empty() {
        schema["description"] = description.into();
    }
    schema
}

/// The comments above and after a definition, on one line.
pub(super) fn proto_comment(file: &FileDescriptor, path: &[i32]) -> String {
    let source = file.file_descriptor_proto().source_code_info.as_ref();
    let comments = source
        .and_then(|source| source.location.iter().find(|l| l.path == path))
        .map(|l| [l.leading_comments(), l.trailing_comments()]);
    (comments.into_iter().flatten()).flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ")
}
