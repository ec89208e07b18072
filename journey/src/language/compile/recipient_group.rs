//! Compiles `to: { members: … }` and `to: accounts`, and generates the journey in which members get
//! their emails.

use super::JourneyCompiler;
use super::action::child_location;
use crate::customers::member_email;
use crate::data::member_of::{MemberOf, is_same_role};
use crate::data::signal::MEMBER_EMAIL;
use crate::data::time::Span;
use crate::language::action_kind::{ActionKind, Destination};
use crate::language::compiled::{Action, Body, CompiledJourney, Facts, Reentry, Stage};
use crate::language::definition::Location;
use crate::language::document::{Node, NodeKind};
use crate::language::expr::{EvalSettings, allowance};
use crate::language::recipient_group::{ACCOUNTS, ALL_ROLES, MEMBERS, RecipientGroup};
use crate::language::template::{Syntax, Template};
use std::collections::{BTreeMap, BTreeSet};

const MEMBERS_SYNTAX_HELP: &str =
    "write `to: { members: all }`, or name roles, as in `to: { members: [admin] }`";
/// The keys that would make a member's email someone else's.
const KEYS_FOR_OTHER_READERS: [&str; 3] = ["internal", "cc", "bcc"];

impl JourneyCompiler<'_> {
    /// Reads the group in an action's `to`, if it has one. The outer `None` means that it is invalid.
    pub(super) fn parse_recipient_group(
        &mut self,
        kind: ActionKind,
        entries: &BTreeMap<&str, (&Node, Location)>,
    ) -> Option<Option<RecipientGroup>> {
        let is_email = kind.has_destination(Destination::Relay);
        let Some((node, at)) = entries.get("to").filter(|_| is_email || kind.sends_named_signal())
        else {
            return Some(None);
        };

        let group = match &node.kind {
            NodeKind::Map(keys) => match keys.as_slice() {
                [(key, roles)] if key.name == MEMBERS => {
                    let at = child_location(at, MEMBERS, roles);
                    RecipientGroup::Members(self.parse_roles(roles, &at)?)
                }
                _ => {
                    let message = "a map in `to` must have the single key `members`";
                    self.problems.error_with_help(at, message, MEMBERS_SYNTAX_HELP);
                    return None;
                }
            },
            NodeKind::Text(text) if text == ACCOUNTS && !is_email => RecipientGroup::Accounts,
            // Earlier releases accepted any text, so these cannot be errors.
            NodeKind::Text(text) if text == ACCOUNTS => {
                let help = "send the accounts a signal, and let their journey email its members";
                self.problems.warning(at, "an email cannot go to `accounts`", help);
                return Some(None);
            }
            NodeKind::Text(text) if text == MEMBERS || text.starts_with("members:") => {
                let message = "this `to` is text, so it does not address the account's members";
                self.problems.warning(at, message, MEMBERS_SYNTAX_HELP);
                return Some(None);
            }
            _ => return Some(None),
        };

        if is_email {
            self.reject_other_readers(entries);
        } else {
            self.reject_member_email_type(entries);
        }
        Some(Some(group))
    }

    /// Reads `all` as no roles, and otherwise one role or a list.
    fn parse_roles(&mut self, node: &Node, at: &Location) -> Option<Vec<String>> {
        let items = match &node.kind {
            NodeKind::Text(text) if text == ALL_ROLES => return Some(Vec::new()),
            NodeKind::List(items) => items.as_slice(),
            _ => std::slice::from_ref(node),
        };
        if items.is_empty() {
            self.problems.error_with_help(at, "`members` names no role", MEMBERS_SYNTAX_HELP);
            return None;
        }
        self.check_limit(items.len(), super::MAX_LIST_ITEMS, "roles", at);

        let mut roles: Vec<String> = Vec::new();
        for item in items {
            match parse_role(item) {
                Ok(role) if roles.iter().any(|known| is_same_role(known, &role)) => {}
                Ok(role) => roles.push(role),
                Err(why) => {
                    self.problems.error_with_help(at, why, MEMBERS_SYNTAX_HELP);
                    return None;
                }
            }
        }
        Some(roles)
    }

    fn reject_other_readers(&mut self, entries: &BTreeMap<&str, (&Node, Location)>) {
        for key in KEYS_FOR_OTHER_READERS {
            if let Some((_, at)) = entries.get(key) {
                self.problems.error_with_help(
                    at,
                    format!("an email to members cannot have `{key}`, because each gets their own"),
                    "write to anyone else in a separate email",
                );
            }
        }
    }

    fn reject_member_email_type(&mut self, entries: &BTreeMap<&str, (&Node, Location)>) {
        if let Some((Node { kind: NodeKind::Text(kind), .. }, at)) = entries.get("type")
            && kind == MEMBER_EMAIL
        {
            let message = format!("only Sojourn can send the type `{MEMBER_EMAIL}`");
            self.problems.error_with_help(at, message, "use an `email` action");
        }
    }
}

fn parse_role(node: &Node) -> Result<String, String> {
    let text = match &node.kind {
        NodeKind::Text(text) => text.as_str(),
        NodeKind::Int(_) => node.plain.as_deref().unwrap_or_default(),
        _ => return Err(format!("a role must be text, found {}", node.describe())),
    };
    if text == ALL_ROLES {
        return Err("`all` is not a role, so it cannot be in a list".to_owned());
    }
    if text.contains("{{") || text.contains("{%") {
        return Err("a role must be a fixed name, not an expression".to_owned());
    }
    // A role has the same rules here as in a signal.
    let stated = MemberOf::new("any", text, false)?;
    stated.role.ok_or_else(|| "a role cannot be empty".to_owned())
}

/// The journey that runs on each member to send them one of `sender`'s emails, if it has any for
/// members. Each email is a stage of its own and keeps its place, so counts, message records and
/// links refer to the sending action.
pub(super) fn generate_member_journey(
    sender: &CompiledJourney,
    syntax: Syntax,
) -> Option<CompiledJourney> {
    let emails = sender.actions().filter(|action| action.is_email_to_members());
    // These texts have been parsed, and counted against the limits, once already.
    let stages: Vec<Stage> = allowance::without_limits(|| {
        let numbered = emails.zip(1..);
        numbered.map(|(email, number)| stage_for(email, number, syntax)).collect::<Option<_>>()
    })?;
    if stages.is_empty() {
        return None;
    }

    Some(CompiledJourney {
        name: member_email::journey_name(&sender.name),
        workspace: sender.workspace.clone(),
        title: format!("{}: emails to members", sender.title),
        description: String::new(),
        by_name: stages.iter().map(|stage| stage.name.clone()).zip(0..).collect(),
        stages,
        entry: Vec::new(),
        exit: Vec::new(),
        goal: None,
        signal_goal: None,
        deadlines: Vec::new(),
        on_move: Vec::new(),
        email_tests: Vec::new(),
        identify_by: Vec::new(),
        instance_key: None,
        reentry: Reentry::AfterExit { wait: Span(0) },
        restarts: false,
        skips_untracked: false,
        earlier: BTreeSet::new(),
        lookback: Span(0),
        reorder_within: None,
        stale_after: sender.stale_after,
        catches_up_since: None,
        own_email_waits: Vec::new(),
        requires_consent: sender.requires_consent,
        variables: Vec::new(),
        listens: BTreeSet::new(),
        happened: BTreeSet::new(),
        audiences: BTreeSet::new(),
        results: BTreeSet::new(),
        facts: Facts::default(),
        features: sender.features.clone(),
        uses: sender.uses,
        wakes_on_customer: false,
        has_literal_tags: false,
        member_journey: None,
        // The fields of `execution` come from the account's execution instead.
        base: EvalSettings { journey: None, ..sender.base.clone() },
    })
}

fn stage_for(email: &Action, number: usize, syntax: Syntax) -> Option<Stage> {
    let own = Action {
        place: email.place.clone(),
        kind: email.kind,
        to: Some(Template::read("{{ customer.email }}", syntax, &[]).ok()?),
        group: None,
        body: copy_body(&email.body, syntax)?,
        awaited: None,
        options: email.options.clone(),
    };
    Some(Stage {
        // The dot keeps the name apart from that of the stage in the action's place.
        name: format!("email.{number}"),
        title: "Email from the account".to_owned(),
        description: String::new(),
        application: String::new(),
        end: Some("accepted".to_owned()),
        enter: vec![own],
        leave: Vec::new(),
        repeats: Vec::new(),
        reminders: Vec::new(),
        stalled_after: None,
        deadlines: Vec::new(),
        transitions: Vec::new(),
        split: None,
    })
}

fn copy_body(body: &Body, syntax: Syntax) -> Option<Body> {
    let parse_again = |template: &Template| Template::read(&template.source, syntax, &[]).ok();
    Some(match body {
        Body::Plain(value) => Body::Plain(value.clone()),
        Body::Text(template) => Body::Text(parse_again(template)?),
        Body::Html(template) => Body::Html(parse_again(template)?),
        Body::List(items) => {
            Body::List(items.iter().map(|item| copy_body(item, syntax)).collect::<Option<_>>()?)
        }
        Body::Map(keys) => {
            let copies = keys.iter().map(|(key, v)| Some((key.clone(), copy_body(v, syntax)?)));
            Body::Map(copies.collect::<Option<_>>()?)
        }
    })
}
