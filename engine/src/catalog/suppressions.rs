//! The suppression list: addresses that a workspace must not contact.
//!
//! The catalog is cloned whenever it changes while someone is reading it, so the list is split into shared segments and a
//! change copies only the segment it touches.

use crate::erasure::hashed_address;
use reqwest::Url;
use sojourn_journey::contact::consent;
use sojourn_journey::customer::Customer;
use sojourn_journey::signal::Identifier;
use sojourn_proto::stored::{CatalogSuppressions, SuppressionChange};
use sojourn_proto::v1::{CustomerConsent, Suppression, SuppressionReason};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// An address and the number of a reason. Entries are listed in this order.
pub type EntryKey = (String, i32);

type Segment = Arc<BTreeMap<EntryKey, Suppression>>;
/// Segments by the first two bytes of their addresses.
type Segments = Arc<BTreeMap<[u8; 2], Segment>>;

/// The lists of all workspaces.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Suppressions(BTreeMap<String, Segments>);

fn segment_of(address: &str) -> [u8; 2] {
    let byte = |n| address.as_bytes().get(n).copied().unwrap_or(0);
    [byte(0), byte(1)]
}

/// Whether an entry applies to a customer. Explicit consent overrides an older opt-out, but no other reason.
pub fn is_in_force(entry: &Suppression, customer: &Customer) -> bool {
    entry.reason() != SuppressionReason::Unsubscribed
        || consent::resubscribed_at(customer).is_none_or(|consent| consent.0 <= entry.at)
}

impl Suppressions {
    /// Describes a customer's consent, with the functions that the check before sending uses.
    pub fn consent(&self, workspace: &str, customer: &Customer) -> CustomerConsent {
        let addresses: BTreeSet<String> = ["email", "phone"]
            .into_iter()
            .flat_map(|name| consent::addresses(customer, name))
            .filter_map(|address| normalize(&address).ok())
            .collect();
        let entries = addresses.iter().flat_map(|address| {
            // An entry that an erasure has hashed is shown with the address that matched it.
            self.of(workspace, address).map(|entry| Suppression {
                address: address.clone(),
                ..entry.clone()
            })
        });
        let (opt_outs, blocks): (Vec<_>, Vec<_>) = entries
            .filter(|entry| is_in_force(entry, customer))
            .partition(|entry| entry.reason() == SuppressionReason::Unsubscribed);
        let recorded = consent::unsubscribed_at(customer).map(|at| at.0);
        CustomerConsent {
            unsubscribed_at: recorded.or(opt_outs.iter().map(|entry| entry.at).max()),
            resubscribed_at: consent::resubscribed_at(customer).map(|at| at.0),
            blocks,
        }
    }

    /// A workspace's entries in order, starting at `from`.
    pub fn starting_at(
        &self,
        workspace: &str,
        from: EntryKey,
    ) -> impl Iterator<Item = &Suppression> {
        let first = segment_of(&from.0);
        let segments = self.0.get(workspace).into_iter();
        segments
            .flat_map(move |segments| segments.range(first..))
            .flat_map(move |(_, segment)| segment.range(from.clone()..))
            .map(|(_, entry)| entry)
    }

    /// The entries of one normalised address, including those that an erasure has hashed.
    pub fn of(&self, workspace: &str, address: &str) -> impl Iterator<Item = &Suppression> {
        let forms = [address.to_owned(), hashed_address(workspace, address)];
        forms.into_iter().flat_map(move |form| {
            self.starting_at(workspace, (form.clone(), 0))
                .take_while(move |entry| entry.address == form)
        })
    }

    pub(super) fn clear(&mut self, workspace: &str) {
        self.0.remove(workspace);
    }

    /// The number of entries in a workspace.
    pub fn count(&self, workspace: &str) -> usize {
        let segments = self.0.get(workspace).into_iter().flat_map(|s| s.values());
        segments.map(|segment| segment.len()).sum()
    }

    pub(super) fn workspaces(&self) -> impl Iterator<Item = &str> {
        let names = self.0.keys().map(String::as_str);
        names.filter(|workspace| self.count(workspace) > 0)
    }

    /// The number of entries in all workspaces.
    pub fn total(&self) -> usize {
        self.0.keys().map(|workspace| self.count(workspace)).sum()
    }

    pub(super) fn change(&mut self, change: SuppressionChange) {
        let segments = Arc::make_mut(self.0.entry(change.workspace).or_default());
        for entry in change.remove {
            if let Some(segment) = segments.get_mut(&segment_of(&entry.address)) {
                Arc::make_mut(segment).remove(&(entry.address, entry.reason));
            }
        }
        for entry in change.add {
            let segment = segments.entry(segment_of(&entry.address)).or_default();
            Arc::make_mut(segment).insert((entry.address.clone(), entry.reason), entry);
        }
    }

    /// Omits emptied workspaces, so that a replica restored from a checkpoint has the same hash as the others.
    pub(super) fn to_stored(&self) -> Vec<CatalogSuppressions> {
        let lists = self.0.keys().map(|workspace| CatalogSuppressions {
            workspace: workspace.clone(),
            entries: self
                .starting_at(workspace, EntryKey::default())
                .cloned()
                .collect(),
        });
        lists.filter(|list| !list.entries.is_empty()).collect()
    }

    pub(super) fn from_stored(lists: Vec<CatalogSuppressions>) -> Suppressions {
        let mut all = Suppressions::default();
        for list in lists {
            all.change(SuppressionChange {
                workspace: list.workspace,
                add: list.entries,
                remove: Vec::new(),
            });
        }
        all
    }
}

/// The form in which an address is listed and looked up, so that every spelling of one mailbox or phone number matches.
///
/// # Errors
/// The text is neither one email address nor an international phone number.
pub fn normalize(text: &str) -> Result<String, String> {
    let text = text.trim();
    let address = match text.contains('@') {
        true => email(text),
        false => phone(text),
    };
    address.ok_or_else(|| {
        let shown: String = text.chars().take(100).collect();
        format!("{shown:?} is not an email address or a phone number that starts with +")
    })
}

fn email(text: &str) -> Option<String> {
    let bare = match text
        .strip_suffix('>')
        .and_then(|rest| rest.rsplit_once('<'))
    {
        Some((_name, bare)) => bare,
        None => text,
    };
    // Lower case and NFC, like a customer's `email` identifier.
    let bare = Identifier::new("email", bare).ok()?.value;
    let (local, domain) = bare
        .strip_prefix("mailto:")
        .unwrap_or(&bare)
        .rsplit_once('@')?;
    let quoted = local.len() > 2 && local.starts_with('"') && local.ends_with('"');
    let stray = |c: char| c.is_whitespace() || "@,;<>".contains(c);
    if local.is_empty() || (!quoted && local.contains(stray)) {
        return None;
    }
    if domain.contains(|c: char| c.is_ascii() && !c.is_ascii_alphanumeric() && !"-._".contains(c)) {
        return None;
    }
    // Parsing the domain as a host converts it to its ASCII (IDNA) form.
    let url = Url::parse(&format!("http://{}/", domain.trim_end_matches('.'))).ok()?;
    Some(format!("{local}@{}", url.host_str()?))
}

fn phone(text: &str) -> Option<String> {
    let number = text
        .strip_prefix("tel:")
        .unwrap_or(text)
        .strip_prefix('+')?;
    // `+44 (0)20 …` shows the digit that is dialled only from within the country.
    let number = number.replace("(0)", "");
    let digits: String = number
        .chars()
        .filter(|c| !c.is_whitespace() && !"-.()/".contains(*c))
        .collect();
    let valid = (7..=15).contains(&digits.len()) && digits.bytes().all(|b| b.is_ascii_digit());
    valid.then(|| format!("+{digits}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_of_an_address_is_the_same_entry() {
        for (text, expected) in [
            (" Ann@Example.ORG ", "ann@example.org"),
            ("Smith, Ann <Ann@example.org>", "ann@example.org"),
            ("mailto:ann@example.org", "ann@example.org"),
            ("ann+shop@example.org.", "ann+shop@example.org"),
            ("ann@MÜLLER.example", "ann@xn--mller-kva.example"),
            ("+44 (0)20 7946-0958", "+442079460958"),
        ] {
            assert_eq!(normalize(text).as_deref(), Ok(expected), "{text}");
        }
        for text in [
            "",
            "ann",
            "@example.org",
            "ann@",
            "a@x.org, b@x.org",
            "ann@x.org/path",
            "020 7946 0958",
        ] {
            assert!(normalize(text).is_err(), "{text}");
        }
    }

    #[test]
    fn entries_are_ordered_across_segments_and_survive_a_checkpoint() {
        let entry = |address: &str, reason| Suppression {
            address: address.into(),
            reason,
            ..Suppression::default()
        };
        let change = |workspace: &str, add, remove| SuppressionChange {
            workspace: workspace.into(),
            add,
            remove,
        };
        let mut list = Suppressions::default();
        let entries = vec![
            entry("bo@x", 1),
            entry("ann@x", 2),
            entry("ann@x", 1),
            entry("a@x", 1),
        ];
        list.change(change("shop", entries, vec![]));
        list.change(change("bank", vec![entry("cy@x", 1)], vec![]));
        list.change(change("bank", vec![], vec![entry("cy@x", 1)]));
        let rest: Vec<_> = list
            .starting_at("shop", ("ann@x".into(), 2))
            .cloned()
            .collect();
        assert_eq!(rest, [entry("ann@x", 2), entry("bo@x", 1)]);
        assert_eq!(list.of("shop", "ann@x").count(), 2);
        assert_eq!(list.of("bank", "ann@x").count(), 0);
        let restored = Suppressions::from_stored(list.to_stored());
        assert_eq!(
            (restored.total(), restored.to_stored()),
            (4, list.to_stored())
        );
    }

    #[test]
    fn consent_overrides_older_opt_outs_but_not_bounces() {
        use sojourn_journey::customer::Attribute;
        use sojourn_journey::time::Time;
        use sojourn_journey::value::Value;

        let entry = |reason: SuppressionReason| Suppression {
            address: "ann@example.org".into(),
            reason: reason.into(),
            at: 5,
            ..Default::default()
        };
        let mut list = Suppressions::default();
        list.change(SuppressionChange {
            workspace: "shop".into(),
            add: vec![
                entry(SuppressionReason::Unsubscribed),
                entry(SuppressionReason::HardBounce),
            ],
            remove: Vec::new(),
        });
        let customer = |opt_out: Option<i64>, consent: Option<i64>| {
            let mut customer = Customer::new(Identifier::new("id", "ann").unwrap());
            let mut set = |name: &str, value, at| {
                let occurred = Time(at);
                customer
                    .attributes
                    .insert(name.to_owned(), Attribute { value, occurred });
            };
            set("email", Value::String("Ann <ANN@example.org>".into()), 1);
            if let Some(at) = opt_out {
                set("Unsubscribed", Value::String("TRUE".into()), at);
            }
            if let Some(at) = consent {
                set("resubscribed_at", Value::Timestamp(Time(at)), at);
            }
            customer
        };
        for (opt_out, resubscribed_at, unsubscribed_at) in [
            (None, None, Some(5)),
            (None, Some(5), Some(5)),
            (None, Some(6), None),
            (Some(3), Some(6), None),
            (Some(7), Some(6), Some(7)),
        ] {
            let expected = CustomerConsent {
                unsubscribed_at,
                resubscribed_at,
                blocks: vec![entry(SuppressionReason::HardBounce)],
            };
            assert_eq!(
                list.consent("shop", &customer(opt_out, resubscribed_at)),
                expected
            );
        }
        assert_eq!(
            list.consent("other", &customer(None, None)),
            CustomerConsent::default()
        );
    }
}
