//! Describes a tool's parameters, and checks a call's arguments against them.

use serde_json::{Map, Value, json};

#[derive(Clone, Copy)]
pub(super) enum ValueType {
    Text,
    TextList,
    Number,
    Object,
    OneOf(&'static [&'static str]),
}

impl ValueType {
    fn schema(self) -> Value {
        match self {
            ValueType::Text => json!({ "type": "string" }),
            ValueType::TextList => json!({ "type": "array", "items": { "type": "string" } }),
            ValueType::Number => json!({ "type": "integer", "minimum": 0 }),
            ValueType::Object => json!({ "type": "object" }),
            ValueType::OneOf(choices) => json!({ "type": "string", "enum": choices }),
        }
    }

    fn accepts(self, value: &Value) -> bool {
        match self {
            ValueType::Text => value.is_string(),
            ValueType::TextList => {
                value.as_array().is_some_and(|items| items.iter().all(Value::is_string))
            }
            ValueType::Number => value.is_u64(),
            ValueType::Object => value.is_object(),
            ValueType::OneOf(choices) => value.as_str().is_some_and(|text| choices.contains(&text)),
        }
    }

    fn describe(self) -> String {
        match self {
            ValueType::Text => "a string".to_owned(),
            ValueType::TextList => "a list of strings".to_owned(),
            ValueType::Number => "a non-negative integer".to_owned(),
            ValueType::Object => "a JSON object".to_owned(),
            ValueType::OneOf(choices) => format!("one of {}", choices.join(", ")),
        }
    }
}

#[derive(Clone, Copy)]
pub(super) struct Parameter {
    name: &'static str,
    value_type: ValueType,
    description: &'static str,
    is_required: bool,
    /// Whether the parameter exists only with `--customer-data`.
    pub reveals_customer_data: bool,
}

impl Parameter {
    pub const fn optional(
        name: &'static str,
        value_type: ValueType,
        description: &'static str,
    ) -> Parameter {
        Parameter {
            name,
            value_type,
            description,
            is_required: false,
            reveals_customer_data: false,
        }
    }

    pub const fn required(
        name: &'static str,
        value_type: ValueType,
        description: &'static str,
    ) -> Parameter {
        Parameter { is_required: true, ..Parameter::optional(name, value_type, description) }
    }

    pub const fn requiring_customer_data_flag(self) -> Parameter {
        Parameter { reveals_customer_data: true, ..self }
    }
}

/// The JSON Schema of a tool's input.
pub(super) fn schema(parameters: &[Parameter]) -> Map<String, Value> {
    let mut properties = Map::new();
    let mut required = Vec::new();
    for parameter in parameters {
        let mut property = parameter.value_type.schema();
        property["description"] = parameter.description.into();
        properties.insert(parameter.name.to_owned(), property);
        if parameter.is_required {
            required.push(parameter.name);
        }
    }

    let mut schema = Map::new();
    schema.insert("type".to_owned(), "object".into());
    schema.insert("properties".to_owned(), properties.into());
    schema.insert("required".to_owned(), required.into());
    schema.insert("additionalProperties".to_owned(), false.into());
    schema
}

/// Arguments that match their tool's parameters.
pub(super) struct Arguments(Map<String, Value>);

impl Arguments {
    /// Null, zero and empty values count as absent, because some clients fill in every parameter.
    pub fn validate(
        mut given: Map<String, Value>,
        parameters: &[Parameter],
    ) -> Result<Arguments, String> {
        let blanks = [Value::Null, json!(0), json!(""), json!([]), json!({})];
        given.retain(|_, value| !blanks.contains(value));

        let names = Vec::from_iter(parameters.iter().map(|parameter| parameter.name));
        if let Some(unknown) = given.keys().find(|name| !names.contains(&name.as_str())) {
            return Err(format!(
                "unknown argument `{unknown:.60}`; this tool takes {}",
                names.join(", ")
            ));
        }

        for Parameter { name, value_type, description, is_required, .. } in parameters {
            match given.get(*name) {
                None if *is_required => return Err(format!("`{name}` is required. {description}")),
                Some(value) if !value_type.accepts(value) => {
                    return Err(format!(
                        "`{name}` must be {}. {description}",
                        value_type.describe()
                    ));
                }
                _ => {}
            }
        }
        Ok(Arguments(given))
    }

    pub fn take_number(&mut self, name: &str) -> Option<u64> {
        self.0.remove(name)?.as_u64()
    }

    pub fn to_json(&self) -> Value {
        Value::Object(self.0.clone())
    }

    pub fn value(&self, name: &str) -> Option<&Value> {
        self.0.get(name)
    }

    pub fn text(&self, name: &str) -> Option<&str> {
        self.value(name)?.as_str()
    }

    pub fn required_text(&self, name: &str) -> &str {
        self.text(name).unwrap_or_default()
    }

    pub fn number(&self, name: &str) -> Option<u64> {
        self.value(name)?.as_u64()
    }

    /// A journey version. A number that is too large becomes one that no journey has.
    pub fn version(&self, name: &str) -> Option<u32> {
        let number = self.number(name)?;
        Some(u32::try_from(number).unwrap_or(u32::MAX))
    }
}
