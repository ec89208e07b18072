//! Proposes the identifiers to link for an application.
//!
//! Names can only be appended, so the first proposal fixes the order for good. It therefore starts
//! with `user_id` even if nothing sends one yet: after `email`, it could not follow a user who
//! changes their address.

use sojourn_engine::catalog::identities::settings_to_proto;
use sojourn_formats::hook::segment;
use sojourn_formats::presets::Preset;
use sojourn_formats::presets::guide::Guide;
use sojourn_journey::customers::address::ADDRESS_NAMES;
use sojourn_journey::customers::contact::EMAIL_CHANNEL;
use sojourn_journey::limits::MAX_SIGNAL_IDENTIFIERS;
use sojourn_journey::linking::Settings;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::v1;
use std::collections::BTreeSet;

/// The usual name of a business's own ID for its users.
const USER_ID: &str = "user_id";

/// The identifiers that an application's events have, apart from `email`.
#[derive(Default)]
pub(super) struct ApplicationIds {
    /// The business's own ID for its users.
    user: Option<String>,
    before_email: Vec<String>,
    after_email: Vec<String>,
    /// The ID of a browser or device, which several people may share.
    visitor: Option<String>,
}

impl ApplicationIds {
    pub(super) fn of_preset(preset: &Preset, guide: Option<&Guide>) -> ApplicationIds {
        let names = Vec::from_iter(preset.person_identifiers().into_iter().map(str::to_owned));
        if guide.is_some_and(|guide| guide.several_ids) {
            ApplicationIds { after_email: names, ..ApplicationIds::default() }
        } else {
            ApplicationIds { before_email: names, ..ApplicationIds::default() }
        }
    }

    pub(super) fn of_write_key(key: &v1::WriteKey) -> ApplicationIds {
        let [user, visitor] = segment::identifier_names(key).map(|name| Some(name.to_owned()));
        ApplicationIds { user, visitor, ..ApplicationIds::default() }
    }

    /// All of its identifiers, strongest first; none if it has nothing to link to `email`.
    fn in_order(&self) -> Vec<&str> {
        let strong = self.user.iter().chain(&self.before_email).map(String::as_str);
        let weak = self.after_email.iter().chain(&self.visitor).map(String::as_str);
        let names = Vec::from_iter(strong.chain([EMAIL_CHANNEL]).chain(weak));
        if names.len() > 1 { names } else { Vec::new() }
    }
}

/// The facts about a workspace that a proposal depends on.
#[derive(Default)]
pub(super) struct WorkspaceIdentity {
    settings: Option<Settings>,
    has_customers: bool,
    has_live_journeys: bool,
    /// The identifiers that have selected the customer of a signal with an email address.
    keys: BTreeSet<String>,
    /// The name and visitor identifier of each browser write key.
    browser_keys: Vec<(String, String)>,
    /// The visitor identifiers of all write keys.
    visitors: BTreeSet<String>,
}

impl WorkspaceIdentity {
    pub(super) fn read(api: &ApiContext, space: &str) -> WorkspaceIdentity {
        let types = api.shards.signal_types.types(space).types;
        let has_address = |seen: &&v1::SignalType| {
            seen.identifiers.iter().chain(&seen.attributes).any(|field| field.path == EMAIL_CHANNEL)
        };
        let keys = types.iter().filter(has_address).map(|seen| seen.customer_key.clone());

        let mut browser_keys = Vec::new();
        let mut visitors = BTreeSet::new();
        for saved in api.catalog.hooks().in_workspace(space) {
            let Some(key) = crate::hooks::hook_settings(saved).write_key else { continue };
            let [_, visitor] = segment::identifier_names(&key);
            visitors.insert(visitor.to_owned());
            if key.browser {
                browser_keys.push((saved.name.clone(), visitor.to_owned()));
            }
        }

        let view = api.catalog.newest_view();
        let mut journeys = view.workspace_or_empty(space).journeys.values();
        let has_live_journeys = journeys.any(|one| !one.deleted && one.live().is_some());

        WorkspaceIdentity {
            settings: view.identity(space).cloned(),
            has_customers: !types.is_empty(),
            has_live_journeys,
            keys: keys.collect(),
            browser_keys,
            visitors,
        }
    }

    /// The settings that link an application's identifiers; `None` if they already do. The user
    /// has said that `person_keys` identify a person.
    pub(super) fn propose(
        &self,
        ids: &ApplicationIds,
        person_keys: &[String],
    ) -> Option<v1::IdentityProposal> {
        let needed = ids.in_order();
        let mut settings = self.settings.clone().unwrap_or_default();
        if needed.iter().all(|name| settings.rank(name).is_some()) {
            return None;
        }

        let mut wanted = Vec::new();
        let mut other_keys = Vec::new();
        if self.settings.is_none() {
            let user = ids.user.as_deref().unwrap_or(USER_ID);
            other_keys = self.other_keys(user, &needed);
            wanted.push(user);
            let confirmed = other_keys.iter().filter(|key| person_keys.contains(*key));
            wanted.extend(confirmed.map(String::as_str));
        }
        wanted.extend(needed);

        let mut added = Vec::new();
        for name in wanted {
            if settings.rank(name).is_none() {
                settings.names.push(name.to_owned());
                added.push(name.to_owned());
            }
        }
        settings.shared.extend(ids.visitor.clone().filter(|visitor| added.contains(visitor)));

        Some(v1::IdentityProposal {
            cautions: self.cautions(ids, &settings, &added),
            settings: Some(settings_to_proto(&settings)),
            added,
            merges_customers: self.has_customers,
            other_keys,
        })
    }

    /// The existing customer keys that may identify a person, or a record such as a loan.
    fn other_keys(&self, user: &str, needed: &[&str]) -> Vec<String> {
        let is_known =
            |name: &str| name == user || needed.contains(&name) || ADDRESS_NAMES.contains(&name);
        let keys = self.keys.iter().filter(|key| !is_known(key.as_str()));
        keys.filter(|key| !self.belongs_after_email(key.as_str())).cloned().collect()
    }

    /// Whether one person can have several of this identifier. Before `email`, it would keep them
    /// apart for good.
    fn belongs_after_email(&self, name: &str) -> bool {
        let guide = name.strip_suffix("_id").and_then(Guide::built_in);
        self.visitors.contains(name) || guide.is_some_and(|guide| guide.several_ids)
    }

    fn cautions(&self, ids: &ApplicationIds, proposed: &Settings, added: &[String]) -> Vec<String> {
        let mut cautions = Vec::new();
        if proposed.names.len() > MAX_SIGNAL_IDENTIFIERS {
            cautions.push(format!(
                "A workspace can link at most {MAX_SIGNAL_IDENTIFIERS} identifiers, so these cannot be added."
            ));
        }

        if self.settings.is_none() && self.has_customers && self.has_live_journeys {
            cautions.push(
                "This turns on linking for all of the workspace’s signals, and affects its live journeys. A merge can move \
                 a customer on, send messages and change the ID by which journeys know them."
                    .to_owned(),
            );
        }

        let new_user = ids.user.as_ref().filter(|user| added.contains(*user));
        if new_user.is_some_and(|user| proposed.rank(user) > proposed.rank(EMAIL_CHANNEL)) {
            cautions.push(
                "The email address is already linked, and stays stronger than your user ID. Two users with one address \
                 will become one customer, and a user who changes their address can become two."
                    .to_owned(),
            );
        }

        for (key, visitor) in &self.browser_keys {
            let links_visitors = |settings: &Settings| {
                settings.rank(visitor).is_some() && segment::links_only_visitors(settings, visitor)
            };
            if self.settings.as_ref().is_some_and(links_visitors) && !links_visitors(proposed) {
                cautions.push(format!(
                    "The website's write key “{key}” will stop linking visitors to users, because the visitor ID will \
                     no longer be last in the order."
                ));
            }
        }
        cautions
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_engine::catalog::identities::settings_from_proto;
    use sojourn_formats::presets::Files;
    use sojourn_journey::data::signal::Identifier;

    fn ids(application: &str) -> ApplicationIds {
        match Files::built_in().find(|(name, _)| *name == application) {
            Some((name, files)) => {
                ApplicationIds::of_preset(&Preset::parse(files).unwrap(), Guide::built_in(name))
            }
            None => ApplicationIds::of_write_key(&v1::WriteKey::default()),
        }
    }

    /// Accepts each application's proposal in turn. Returns the names and the cautions.
    fn connect(workspace: &mut WorkspaceIdentity, applications: &str) -> (String, Vec<String>) {
        let mut cautions = Vec::new();
        for application in applications.split(' ') {
            let Some(proposal) = workspace.propose(&ids(application), &[]) else { continue };
            let next = settings_from_proto(proposal.settings.unwrap());
            next.may_replace(&workspace.settings.clone().unwrap_or_default()).unwrap();
            cautions.extend(proposal.cautions);
            workspace.settings = Some(next);
            assert!(workspace.propose(&ids(application), &[]).is_none());
        }
        (workspace.settings.clone().unwrap_or_default().names.join(" "), cautions)
    }

    #[test]
    fn the_users_own_id_stays_strongest_in_any_order_of_connecting() {
        for (applications, expected) in [
            ("calendly", ""),
            ("shopify", "user_id shopify_id email"),
            ("stripe segment", "user_id email stripe_id anonymous_id"),
            ("segment stripe", "user_id email anonymous_id stripe_id"),
            ("zoho_books zoho_crm", "user_id email zoho_books_id zoho_crm_id"),
            ("calendly zoho_crm zoho_books", "user_id zoho_crm_id email zoho_books_id"),
        ] {
            let connected = connect(&mut WorkspaceIdentity::default(), applications);
            assert_eq!(connected, (expected.to_owned(), Vec::new()));
        }
    }

    #[test]
    fn existing_settings_are_kept_and_a_weak_user_id_is_pointed_out() {
        let walk_in = Identifier::new("email", "none@example.org").unwrap();
        let names = vec!["email".to_owned(), "device".to_owned()];
        let settings = Settings::new(names, vec!["device".to_owned()], vec![walk_in.clone()]);
        let mut workspace = WorkspaceIdentity { settings: settings.ok(), ..Default::default() };

        let (names, cautions) = connect(&mut workspace, "shopify segment");

        assert_eq!(names, "email device shopify_id user_id anonymous_id");
        assert!(matches!(&cautions[..], [one] if one.contains("stronger than your user ID")));
        let settings = workspace.settings.unwrap();
        assert_eq!(Vec::from_iter(settings.shared), ["anonymous_id", "device"]);
        assert!(settings.ignored.contains(&walk_in));
    }

    #[test]
    fn a_name_that_would_keep_a_website_from_linking_visitors_is_pointed_out() {
        let browser_keys = vec![("web".to_owned(), "anonymous_id".to_owned())];
        let mut workspace = WorkspaceIdentity { browser_keys, ..Default::default() };

        let (_, cautions) = connect(&mut workspace, "segment stripe");

        assert!(matches!(&cautions[..], [one] if one.contains("“web” will stop linking")));
    }

    #[test]
    fn an_existing_customer_key_is_linked_only_if_the_user_says_that_it_is_a_person() {
        let keys = ["crm_id", "email", "loan", "user_id"].map(str::to_owned).into();
        let workspace = WorkspaceIdentity { keys, ..Default::default() };

        let proposal = workspace.propose(&ids("shopify"), &["crm_id".to_owned()]).unwrap();

        assert_eq!(proposal.other_keys, ["crm_id", "loan"]);
        assert_eq!(proposal.added, ["user_id", "crm_id", "shopify_id", "email"]);
    }

    #[test]
    fn a_key_of_which_one_person_has_several_is_never_placed_before_the_address() {
        let names = ["anonymous_id", "stripe_id"].map(str::to_owned);
        let visitors = ["anonymous_id".to_owned()].into();
        let keys = names.clone().into();
        let workspace = WorkspaceIdentity { keys, visitors, ..Default::default() };

        let proposal = workspace.propose(&ids("shopify"), &names).unwrap();

        assert!(proposal.other_keys.is_empty());
        assert_eq!(proposal.added, ["user_id", "shopify_id", "email"]);
    }

    #[test]
    fn turning_on_linking_under_live_journeys_is_pointed_out_once() {
        let imported = WorkspaceIdentity { has_customers: true, ..Default::default() };
        assert!(imported.propose(&ids("shopify"), &[]).unwrap().cautions.is_empty());

        let mut running = WorkspaceIdentity { has_live_journeys: true, ..imported };
        let (_, cautions) = connect(&mut running, "shopify stripe");

        assert!(matches!(&cautions[..], [one] if one.contains("affects its live journeys")));
    }
}
