//! Makes up the signals of a ready journey's tests.
//!
//! A business event's expressions say how to read a signal, and any sender can have its own. This
//! module works backwards: it tries plausible values in the fields that an expression reads, and
//! keeps those for which it gives the wanted result. No real customer's data is involved.

use super::field_paths::{SIGNAL_DATA, field_reads, item_lists};
use super::text::yaml;
use crate::meanings::{FieldKind, ITEM_FIELDS, MeaningField, find_kind};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::expr::{EvalSettings, Expression, Scope};
use sojourn_proto::v1::BusinessEvent;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The most fields that are changed together to meet one requirement.
const MAX_CHANGED_FIELDS: usize = 3;
/// The most combinations that are tried for one requirement.
const MAX_ATTEMPTS: usize = 5_000;
/// Each item's name, variant and price.
const ITEMS: [(&str, &str, f64); 3] =
    [("Clay pot", "Large", 36.0), ("Boston fern", "Small", 24.5), ("Watering can", "Green", 18.0)];

type Data = BTreeMap<String, Value>;
/// A field, with the values to try in it.
type Options = (Vec<String>, Vec<Value>);

/// An expression, and the text of the value that it has to give.
#[derive(Clone)]
struct Requirement {
    expression: Rc<Expression>,
    wanted: String,
}

/// Makes up signals, and parses each expression only once.
pub(super) struct Sampler {
    /// The name of each sample's first item, if the journey is about one product.
    product: Option<String>,
    parsed: BTreeMap<String, Rc<Expression>>,
}

/// A signal in the making, with the requirements that it already meets.
struct Attempt {
    signal: Signal,
    met: Vec<Requirement>,
    attempts_left: usize,
}

impl Sampler {
    pub(super) fn for_product(product: Option<String>) -> Sampler {
        Sampler { product, parsed: BTreeMap::new() }
    }

    /// A test step's `signal` and `data`; `None` if no signal was found that fits.
    ///
    /// `wishes` are separated by spaces. `FIELD=VALUE` is required if the event has the field, and a
    /// bare `FIELD` gets a sample if possible. `id` is the record's key, and `items` takes a count.
    pub(super) fn test_step(&mut self, event: &BusinessEvent, wishes: &str) -> Option<String> {
        let signal = event.on.iter().find_map(|one| self.signal_of_type(one, event, wishes))?;
        Some(format!(
            "signal: {}\ndata: {}",
            yaml(&signal.kind),
            flow_yaml(&Value::Map(signal.data))
        ))
    }

    fn signal_of_type(
        &mut self,
        kind: &str,
        event: &BusinessEvent,
        wishes: &str,
    ) -> Option<Signal> {
        let meaning = find_kind(&event.meaning)?;
        let mut required = Vec::new();
        let mut optional = Vec::new();
        for wish in wishes.split_whitespace() {
            let (name, value) = wish.split_once('=').unwrap_or((wish, ""));
            let field = if name == "id" { meaning.key() } else { meaning.field(name) };
            match field.filter(|field| event.fields.contains_key(field.name)) {
                Some(field) if value.is_empty() => optional.push(field),
                Some(field) => required.push((field, value)),
                None => {}
            }
        }
        optional
            .extend(meaning.key().filter(|key| required.iter().all(|(field, _)| *field != *key)));

        let mut attempt =
            Attempt { signal: Signal::new("test", "1", kind), met: Vec::new(), attempts_left: 0 };
        // The currency comes first, because it can decide an amount's unit.
        for field in optional.iter().filter(|field| field.kind == FieldKind::Currency) {
            self.set_field(&mut attempt, event, field, sample_text(field));
        }
        for (field, value) in required {
            let requirement = self.set_field(&mut attempt, event, field, value)?;
            attempt.met.extend(requirement);
        }
        self.meet_condition(&mut attempt, &event.revenue_condition)?;
        for field in optional {
            self.set_field(&mut attempt, event, field, sample_text(field));
        }
        Some(attempt.signal)
    }

    fn parse(&mut self, source: &str) -> Option<Rc<Expression>> {
        if !self.parsed.contains_key(source) {
            self.parsed.insert(source.to_owned(), Rc::new(Expression::parse(source).ok()?));
        }
        self.parsed.get(source).cloned()
    }

    /// Makes a field give a value, and returns the requirements that keep it so.
    fn set_field(
        &mut self,
        attempt: &mut Attempt,
        event: &BusinessEvent,
        field: &MeaningField,
        wanted: &str,
    ) -> Option<Vec<Requirement>> {
        let source = event.fields.get(field.name)?;
        let mut options = Vec::new();
        let expression = if field.kind == FieldKind::Items {
            let lists = item_lists(source);
            if lists.is_empty() {
                // The journey leaves such items out.
                return Some(Vec::new());
            }
            for list in lists {
                let items = sample_items(&source[list.at.end..], wanted, self.product.as_deref());
                options.push((list.path, vec![items]));
            }
            self.parse(&format!("size({source})"))?
        } else {
            for read in field_reads(source, SIGNAL_DATA) {
                if options.iter().all(|(path, _)| *path != read.path) {
                    let mut values = raw_values(field.kind, wanted);
                    if field.kind == FieldKind::Boolean {
                        values.extend(literals(source));
                    }
                    options.push((read.path, values));
                }
            }
            self.parse(source)?
        };

        let requirement = Requirement { expression, wanted: wanted.to_owned() };
        attempt.meet(&requirement, &options).then(|| vec![requirement])
    }

    /// Meets the operands of a condition's outermost `&&` one at a time.
    fn meet_condition(&mut self, attempt: &mut Attempt, condition: &str) -> Option<()> {
        if condition.is_empty() {
            return Some(());
        }
        let whole = self.parse(condition)?;
        let mut parts = vec![condition.to_owned()];
        if !whole.is_disjunction() {
            let nobody = nobody();
            let scope = Scope::for_customer(&nobody, Time(0));
            let operands = whole.evaluate_parts(&EvalSettings::default(), &scope);
            parts = operands.into_iter().map(|part| part.source).collect();
        }

        for part in parts {
            let requirement =
                Requirement { expression: self.parse(&part)?, wanted: "true".to_owned() };
            attempt.meet(&requirement, &options_for_condition(&part)).then_some(())?;
            attempt.met.push(requirement);
        }
        Some(())
    }
}

fn nobody() -> Customer {
    Customer::new(Identifier { name: String::new(), value: String::new() })
}

impl Attempt {
    /// Changes as few fields as possible to meet a further requirement. Changes none if it fails.
    fn meet(&mut self, requirement: &Requirement, options: &[Options]) -> bool {
        self.attempts_left = MAX_ATTEMPTS;
        (0..=MAX_CHANGED_FIELDS).any(|changes| self.search(requirement, options, changes))
    }

    fn search(&mut self, requirement: &Requirement, options: &[Options], changes: usize) -> bool {
        if changes == 0 {
            self.attempts_left = self.attempts_left.saturating_sub(1);
            return self.holds(requirement) && self.met.iter().all(|met| self.holds(met));
        }

        for (index, (path, values)) in options.iter().enumerate() {
            for value in values {
                if self.attempts_left == 0 {
                    return false;
                }
                let before = self.signal.data.clone();
                set_path(&mut self.signal.data, path, value.clone());
                if self.search(requirement, &options[index + 1..], changes - 1) {
                    return true;
                }
                self.signal.data = before;
            }
        }
        false
    }

    fn holds(&self, requirement: &Requirement) -> bool {
        let nobody = nobody();
        let scope = Scope { signal: Some(&self.signal), ..Scope::for_customer(&nobody, Time(0)) };
        let value = requirement.expression.eval(&EvalSettings::default(), &scope);
        value.is_ok_and(|value| value.to_text() == requirement.wanted)
    }
}

fn set_path(data: &mut Data, path: &[String], value: Value) {
    let Some((name, rest)) = path.split_first() else { return };
    if rest.is_empty() {
        data.insert(name.clone(), value);
        return;
    }
    let mut inner = match data.remove(name) {
        Some(Value::Map(inner)) => inner,
        _ => Data::new(),
    };
    set_path(&mut inner, rest, value);
    data.insert(name.clone(), Value::Map(inner));
}

fn text(text: &str) -> Value {
    Value::String(text.to_owned())
}

fn sample_text(field: &MeaningField) -> &'static str {
    match (field.kind, field.name) {
        (FieldKind::Text, "title") => "Introductory call",
        (FieldKind::Text, "location") => "1 Mill Lane",
        (FieldKind::Id | FieldKind::Text, _) => "1001",
        (FieldKind::Amount, _) => "60.5",
        (FieldKind::Currency, _) => "USD",
        (FieldKind::Link, _) => "https://example.org/1001",
        (FieldKind::Time, _) => "2026-01-19T09:00:00Z",
        (FieldKind::TimeZone, _) => "America/New_York",
        (FieldKind::Email, _) => "owner@example.org",
        (FieldKind::Boolean, _) => "true",
        (FieldKind::Items, _) => "2",
    }
}

/// The forms in which a sender may write a value.
fn raw_values(kind: FieldKind, wanted: &str) -> Vec<Value> {
    let mut values = Vec::new();
    match kind {
        FieldKind::Amount => {
            let amount: f64 = wanted.parse().unwrap_or_default();
            let units = [1.0, 100.0, 1_000.0].map(|unit| (amount * unit).to_string());
            values.extend(units.iter().filter_map(|text| Value::from_json(text.as_bytes()).ok()));
        }
        FieldKind::Time => {
            let Time(micros) = Time::parse(wanted).unwrap_or(Time(0));
            values.extend([
                text(wanted),
                Value::Int(micros / 1_000_000),
                Value::Int(micros / 1_000),
            ]);
        }
        FieldKind::Boolean => values.extend([Value::Bool(true), text("sample")]),
        _ => {}
    }
    values.push(text(wanted));
    values
}

/// A list of items with the fields that `mapping`, such as `.map(i, {"name": i.title})`, reads.
fn sample_items(mapping: &str, count: &str, product: Option<&str>) -> Value {
    let call = mapping.split_once('(').and_then(|(_, call)| call.split_once(','));
    let reads = call.map(|(item, _)| field_reads(mapping, item.trim()));
    let item = |&(name, variant, price): &(&str, &str, f64)| {
        let values = [text(name), text(variant), Value::Int(1), Value::Double(price)];
        let plain = Data::from_iter(ITEM_FIELDS.map(str::to_owned).into_iter().zip(values));
        let Some(reads) = &reads else { return Value::Map(plain) };

        // Later keys overwrite earlier ones, because the total reads the quantity too.
        let mut fields = Data::new();
        for key in ["total", "name", "variant", "quantity"] {
            let own =
                reads.iter().filter(|read| key_before(&mapping[..read.at.start]) == Some(key));
            for read in own {
                set_path(&mut fields, &read.path, plain.get(key).cloned().unwrap_or(Value::Null));
            }
        }
        Value::Map(fields)
    };
    let mut items = ITEMS;
    items[0].0 = product.unwrap_or(items[0].0);
    Value::List(items.iter().take(count.parse().unwrap_or(1)).map(item).collect())
}

/// The key of an item that was written last in this source.
fn key_before(source: &str) -> Option<&'static str> {
    let position = |key: &str| source.rfind(&format!("\"{key}\":"));
    let found = ITEM_FIELDS.into_iter().filter_map(|key| Some((position(key)?, key)));
    found.max().map(|(_, key)| key)
}

/// The fields that a condition reads. Each first gets the literals that it is compared with.
fn options_for_condition(condition: &str) -> Vec<Options> {
    let reads = field_reads(condition, SIGNAL_DATA);
    let mut options: Vec<Options> = Vec::new();
    for read in &reads {
        let rest = &condition[read.at.end..];
        let nearby = literals(rest.split("signal.").next().unwrap_or_default());
        match options.iter_mut().find(|(path, _)| *path == read.path) {
            Some((_, values)) => values.extend(nearby),
            None => options.push((read.path.clone(), nearby)),
        }
    }

    for (_, values) in &mut options {
        let usual =
            [Value::Int(1), Value::Bool(true), Value::Bool(false), text("sample"), Value::Null];
        let all = std::mem::take(values).into_iter().chain(usual).chain(literals(condition));
        for value in all {
            if !values.contains(&value) {
                values.push(value);
            }
        }
    }
    options
}

/// The strings in a source, and its whole numbers with their neighbours.
fn literals(source: &str) -> Vec<Value> {
    let mut found = Vec::new();
    for (index, piece) in source.split(['"', '\'']).enumerate() {
        if index % 2 == 1 {
            found.push(text(piece));
            continue;
        }
        let words = piece.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        for number in words.filter_map(|word| word.parse::<i32>().ok().map(i64::from)) {
            found.extend([number, number + 1, number - 1].map(Value::Int));
        }
    }
    found
}

fn flow_yaml(value: &Value) -> String {
    match value {
        Value::Map(map) if !map.is_empty() => {
            let pairs =
                map.iter().map(|(name, value)| format!("{}: {}", yaml(name), flow_yaml(value)));
            format!("{{ {} }}", Vec::from_iter(pairs).join(", "))
        }
        Value::List(list) => format!("[{}]", Vec::from_iter(list.iter().map(flow_yaml)).join(", ")),
        other => other.to_json(),
    }
}
