//! The JSON form of a receipt, which the HTTP routes return and the commands print.

use serde_json::{Value, json};
use sojourn_types::{Fate, Receipt};

/// Returns the result of a signal for one execution, such as `{"fate": "moved", "from": …}`.
pub fn fate_json(fate: Option<&Fate>) -> Value {
    let Some(fate) = fate else {
        return json!({ "fate": "other" });
    };
    let word = fate.word();
    match fate {
        Fate::Moved { from, to, via } => {
            json!({ "fate": word, "from": from, "to": to, "via": via })
        }
        Fate::Started { stage, via } => json!({ "fate": word, "stage": stage, "via": via }),
        Fate::Exited { stage, outcome } => {
            json!({ "fate": word, "stage": stage, "outcome": outcome })
        }
        Fate::Refused { reason } => json!({ "fate": word, "reason": reason }),
        Fate::Recorded | Fate::Unmatched | Fate::Ended | Fate::Held => json!({ "fate": word }),
    }
}

/// Returns a receipt as JSON. `fate` summarises it in one word, and absent fields are omitted.
pub fn receipt_json(receipt: &Receipt) -> Value {
    let parts: Vec<Value> = receipt
        .parts
        .iter()
        .map(|part| {
            let mut value = fate_json(part.fate.as_ref());
            value["execution"] = Value::from(part.execution.as_str());
            value["journey"] = Value::from(part.journey.as_str());
            value["instance"] = Value::from(part.instance.as_str());
            value["run"] = Value::from(part.run);
            value
        })
        .collect();

    let mut value = json!({
        "fate": receipt.word(),
        "first_fate": receipt.first_word(),
        "signal_id": receipt.signal_id,
        "source": receipt.source,
        "customer": receipt.customer.as_ref().map(|c| json!({ "name": c.name, "value": c.value })),
        "decision": receipt.decision,
        "position": receipt.position.map(|p| json!({ "shard": p.shard, "index": p.index })),
        "at": receipt.at.to_string(),
        "occurred": receipt.occurred.to_string(),
        "no_match": receipt.no_match,
        "duplicate": receipt.duplicate,
        "content_differs": receipt.content_differs,
        "time_ahead": receipt.time_ahead,
        "parts": parts,
        "notes": receipt.notes,
    });

    if let Value::Object(fields) = &mut value {
        fields.retain(|_, field| !field.is_null());
    }
    value
}
