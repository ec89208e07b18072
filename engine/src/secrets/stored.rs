//! Stored secrets. The catalog holds only ciphertext, which [`crate::secrets`] decrypts.

use sojourn_proto::stored::secret_change::Step;
use sojourn_proto::stored::{CatalogSecret, SecretChange};
use std::collections::BTreeMap;
use std::sync::Arc;

/// All stored secrets, by workspace and name. Cloning is cheap.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StoredSecrets(Arc<BTreeMap<(String, String), CatalogSecret>>);

impl StoredSecrets {
    pub fn get(&self, workspace: &str, name: &str) -> Option<&CatalogSecret> {
        self.0.get(&(workspace.to_owned(), name.to_owned()))
    }

    /// A workspace's secrets, sorted by name.
    pub fn in_workspace<'a>(
        &'a self,
        workspace: &'a str,
    ) -> impl Iterator<Item = &'a CatalogSecret> {
        let from = self.0.range((workspace.to_owned(), String::new())..);
        from.map(|(_, secret)| secret).take_while(move |secret| secret.workspace == workspace)
    }

    pub fn all(&self) -> impl Iterator<Item = &CatalogSecret> {
        self.0.values()
    }

    pub(crate) fn apply_change(&mut self, at: i64, actor: String, change: SecretChange) {
        let all = Arc::make_mut(&mut self.0);
        let workspace = change.workspace;
        match change.step {
            Some(Step::Set(new)) => {
                let key = (workspace.clone(), new.name.clone());
                let secret =
                    CatalogSecret { workspace, name: new.name, sealed: new.sealed, at, actor };
                all.insert(key, secret);
            }
            Some(Step::Remove(name)) => drop(all.remove(&(workspace, name))),
            Some(Step::Rekey(rekeyed)) => {
                for new in rekeyed.secrets {
                    if let Some(secret) = all.get_mut(&(workspace.clone(), new.name)) {
                        secret.sealed = new.sealed;
                    }
                }
            }
            None => {}
        }
    }

    pub(crate) fn remove_workspace(&mut self, workspace: &str) {
        Arc::make_mut(&mut self.0).retain(|key, _| key.0 != workspace);
    }

    pub(crate) fn from_stored(all: Vec<CatalogSecret>) -> Self {
        let keyed = all.into_iter().map(|one| ((one.workspace.clone(), one.name.clone()), one));
        StoredSecrets(Arc::new(keyed.collect()))
    }
}
