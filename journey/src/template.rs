//! Texts with `{{ … }}` in them. Knows nothing about actions: it makes text from text.

use crate::expr::{Base, Expression, Miss, Refused, Scope};
use crate::value::Value;
use placeholder::Placeholder;

pub mod html;
mod marked;
mod placeholder;
pub mod url;

pub use marked::{CLOSE, Filled, Marked, OPEN};

/// The maximum size of a rendered text in bytes. An action's body has its own limit.
pub const MAX_RENDERED: usize = 64 * 1024;
/// The maximum total size of the values in a [`Marked`] text, in bytes.
const MAX_VALUES: usize = 1024 * 1024;

/// A text with expressions in it.
#[derive(Debug)]
pub struct Template {
    /// The text, as the author wrote it.
    pub source: String,
    pieces: Vec<Piece>,
}

#[derive(Debug)]
enum Piece {
    Text(String),
    Value(Box<Placeholder>),
}

impl Template {
    /// Parses a text. `{{` opens an expression, and the first `}}` outside its strings closes it.
    ///
    /// # Errors
    /// An expression is not closed or not valid, or calls `happened`. Records keep only the types that journeys ask
    /// about, so outside a journey it would be false for any other.
    pub fn parse(source: &str) -> Result<Template, Refused> {
        let read =
            crate::compile::on_large_stack(|| Template::read(source)).unwrap_or_else(|| {
                Err(Refused {
                    message: "could not be parsed because of a bug in Sojourn; please report it"
                        .to_owned(),
                    place: None,
                })
            })?;
        if read.expressions().any(|e| !e.happened().is_empty()) {
            return Err(Refused {
                message:
                    "calls `happened`, which only a journey can use; pass its result in `with`"
                        .to_owned(),
                place: None,
            });
        }
        Ok(read)
    }

    /// Parses a text of a journey. The caller must be on a large stack.
    pub(crate) fn read(source: &str) -> Result<Template, Refused> {
        let mut pieces = Vec::new();
        let mut rest = source;
        while let Some(start) = rest.find("{{") {
            if start > 0 {
                pieces.push(Piece::Text(rest[..start].to_owned()));
            }
            let inner = &rest[start + 2..];
            let Some(end) = closing(inner) else {
                return Err(Refused {
                    message: "has `{{` without `}}` after it".to_owned(),
                    place: None,
                });
            };
            let text = inner[..end].trim();
            let placeholder = Placeholder::read(text).map_err(|why| Refused {
                message: format!("`{{{{ {} }}}}` {why}", crate::problem::short(text)),
                place: None,
            })?;
            pieces.push(Piece::Value(Box::new(placeholder)));
            rest = &inner[end + 2..];
        }
        if !rest.is_empty() {
            pieces.push(Piece::Text(rest.to_owned()));
        }
        Ok(Template {
            source: source.to_owned(),
            pieces,
        })
    }

    /// The text with every expression replaced by its value: strings as they are, times as RFC 3339, lists and maps as
    /// JSON, null as nothing.
    ///
    /// # Errors
    /// As [`Expression::eval`]; all missing paths are named.
    pub fn render(&self, base: &Base, scope: &Scope<'_>) -> Result<String, Miss> {
        let mut text = String::new();
        let mut missing = Vec::new();
        for piece in &self.pieces {
            match piece {
                Piece::Text(piece) => text.push_str(piece),
                Piece::Value(placeholder) => match placeholder.eval(base, scope) {
                    Ok(value) => text.push_str(&value.to_text()),
                    Err(Miss::Unknown(paths)) => missing.extend(paths),
                    Err(error) => return Err(error),
                },
            }
            if text.len() > MAX_RENDERED {
                return Err(Miss::Error(too_large(MAX_RENDERED)));
            }
        }
        if missing.is_empty() {
            Ok(text)
        } else {
            Err(Miss::Unknown(missing))
        }
    }

    /// The value of a text that is only `{{ … | json }}`, with its own type; for any other text, the rendered string.
    ///
    /// # Errors
    /// As [`Template::render`].
    pub fn value(&self, base: &Base, scope: &Scope<'_>) -> Result<Value, Miss> {
        let is_blank = |piece: &&Piece| matches!(piece, Piece::Text(t) if t.trim().is_empty());
        let mut pieces = self.pieces.iter().filter(|piece| !is_blank(piece));
        match (pieces.next(), pieces.next()) {
            (Some(Piece::Value(only)), None) if only.json => only.value(base, scope),
            _ => self.render(base, scope).map(Value::String),
        }
    }

    /// Evaluates the expressions but keeps their values apart from the text, so that each can be escaped for the place
    /// where it appears. A missing value is shown as it is written, and listed in [`Marked::missing`].
    ///
    /// # Errors
    /// An expression cannot be computed, or the result is too large.
    pub fn mark(&self, base: &Base, scope: &Scope<'_>) -> Result<Marked, String> {
        let mut marked = Marked::default();
        let mut bytes = 0;
        for piece in &self.pieces {
            match piece {
                Piece::Text(text) => marked.push_text(text),
                Piece::Value(placeholder) => {
                    let value = match placeholder.eval(base, scope) {
                        Ok(value) => value.to_text(),
                        Err(Miss::Unknown(paths)) => {
                            marked.missing.extend(paths);
                            placeholder.written()
                        }
                        Err(Miss::Error(error)) => return Err(error),
                    };
                    if value.trim().is_empty() && placeholder.is_bare_name() {
                        marked.empty.push(placeholder.source.clone());
                    }
                    bytes += value.len();
                    marked.push_value(value);
                }
            }
            if marked.text.len() > MAX_RENDERED {
                return Err(too_large(MAX_RENDERED));
            }
            if bytes > MAX_VALUES {
                return Err(too_large(MAX_VALUES));
            }
        }
        Ok(marked)
    }

    /// The text with every expression as its own value, unevaluated.
    pub fn written(&self) -> Marked {
        let mut marked = Marked::default();
        for piece in &self.pieces {
            match piece {
                Piece::Text(text) => marked.push_text(text),
                Piece::Value(placeholder) => marked.push_value(placeholder.written()),
            }
        }
        marked
    }

    pub(crate) fn placeholders(&self) -> impl Iterator<Item = &Placeholder> {
        self.pieces.iter().filter_map(|piece| match piece {
            Piece::Text(_) => None,
            Piece::Value(placeholder) => Some(&**placeholder),
        })
    }

    /// The expressions in the text, including fallbacks.
    pub fn expressions(&self) -> impl Iterator<Item = &Expression> {
        self.placeholders().flat_map(Placeholder::expressions)
    }

    /// Whether the text uses `| default:`.
    pub fn has_fallback(&self) -> bool {
        self.placeholders().any(Placeholder::has_fallback)
    }

    /// Whether the text uses `| json`.
    pub fn has_json(&self) -> bool {
        self.placeholders().any(|placeholder| placeholder.json)
    }

    /// Whether the text has no expressions.
    pub fn is_plain(&self) -> bool {
        self.placeholders().next().is_none()
    }
}

fn too_large(limit: usize) -> String {
    format!("the text has more than {limit} bytes when it is rendered")
}

/// Escapes a text for HTML, both between tags and in quoted attributes.
pub fn escape_html(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\'' => escaped.push_str("&#39;"),
            c => escaped.push(c),
        }
    }
    escaped
}

/// Finds the `}}` that closes an expression, skipping strings and the expression's own braces.
pub(crate) fn closing(inner: &str) -> Option<usize> {
    let bytes = inner.as_bytes();
    let (mut i, mut depth, mut quote) = (0, 0usize, None);
    while i < bytes.len() {
        match (quote, bytes[i]) {
            (Some(_), b'\\') => i += 1,
            (Some(open), b) if b == open => quote = None,
            (Some(_), _) => {}
            (None, b @ (b'"' | b'\'')) => quote = Some(b),
            (None, b'{') => depth += 1,
            (None, b'}') if depth > 0 => depth -= 1,
            (None, b'}') if bytes.get(i + 1) == Some(&b'}') => return Some(i),
            (None, _) => {}
        }
        i += 1;
    }
    None
}
