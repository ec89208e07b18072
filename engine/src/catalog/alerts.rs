//! Each workspace's alerts and alert settings. The catalog's owner proposes every change.
//! Processing signals does not depend on them.

use sojourn_proto::stored::{AlertsChange, WorkspaceAlerts};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The alert records of all workspaces.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Alerts(BTreeMap<String, Arc<WorkspaceAlerts>>);

impl Alerts {
    /// A workspace's record, which is empty if nothing has been stored.
    pub fn for_workspace(&self, workspace: &str) -> Arc<WorkspaceAlerts> {
        self.0.get(workspace).cloned().unwrap_or_else(|| {
            Arc::new(WorkspaceAlerts { workspace: workspace.to_owned(), ..Default::default() })
        })
    }

    /// All stored records, sorted by workspace.
    pub fn all(&self) -> impl Iterator<Item = &WorkspaceAlerts> {
        self.0.values().map(|record| &**record)
    }

    pub(super) fn apply_change(&mut self, index: u64, change: AlertsChange) -> Result<(), String> {
        if self.for_workspace(&change.workspace).revision != change.expected {
            return Err("the alerts were changed at the same time; try again".to_owned());
        }
        if change.erase {
            self.0.remove(&change.workspace);
            return Ok(());
        }
        let record = Arc::make_mut(self.0.entry(change.workspace.clone()).or_default());
        record.workspace = change.workspace;
        record.revision = index;
        if let Some(mut settings) = change.settings {
            settings.revision = record.settings.as_ref().map_or(0, |old| old.revision) + 1;
            record.settings = Some(settings);
        }
        if change.baselines.is_some() {
            record.baselines = change.baselines;
        }
        for alert in change.put {
            record.last_id = record.last_id.max(alert.id);
            match record.alerts.binary_search_by_key(&alert.id, |old| old.id) {
                Ok(place) => record.alerts[place] = alert,
                Err(place) => record.alerts.insert(place, alert),
            }
        }
        record.alerts.retain(|a| !change.remove.contains(&a.id));
        Ok(())
    }

    pub(super) fn from_stored(all: Vec<WorkspaceAlerts>) -> Alerts {
        let keyed = all.into_iter().map(|r| (r.workspace.clone(), Arc::new(r)));
        Alerts(keyed.collect())
    }
}
