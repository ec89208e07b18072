//! Whose results a request is about.

use sojourn_engine::catalog::JourneyView;
use sojourn_journey::customers::broadcast;
use sojourn_journey::customers::results::EmailStep;
use sojourn_node_journeys::broadcasts;
use sojourn_node_journeys::journeys::find_published;
use sojourn_node_journeys::journeys::messages::reported_message;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{invalid_field, with_reason};
use sojourn_proto::v1;
use std::sync::Arc;
use tonic::{Code, Status};

/// A whole workspace, or one journey or broadcast.
#[derive(Clone)]
pub(crate) struct Scope {
    /// For a broadcast, its generated journey. `None` for the whole workspace.
    pub journey: Option<String>,
    /// The only version that counts, unless it is 0.
    pub version: u32,
}

impl Scope {
    /// Checks that the journey, its version or the broadcast exists. Empty names select nothing.
    pub fn new(
        api: &ApiContext,
        workspace: &str,
        journey: &str,
        broadcast: &str,
        version: u32,
    ) -> Result<Scope, Status> {
        if version != 0 && journey.is_empty() {
            return Err(invalid_field("version", "needs `journey`"));
        }

        let name = match (journey, broadcast) {
            ("", "") => None,
            (journey, "") => {
                let found = find_published(api, workspace, journey)?;
                if version != 0 && !found.versions.contains_key(&version) {
                    let text = format!("journey {journey} has no version {version}");
                    return Err(with_reason(Code::NotFound, "not_found", text));
                }
                Some(journey.to_owned())
            }
            ("", name) => {
                broadcasts::find(&api.catalog.state(), workspace, name)?;
                Some(broadcast::journey_name(name))
            }
            _ => return Err(invalid_field("broadcast", "cannot be combined with `journey`")),
        };
        Ok(Scope { journey: name, version })
    }

    pub fn includes(&self, journey: &str, version: u32) -> bool {
        self.journey.as_ref().is_none_or(|own| own == journey)
            && [0, version].contains(&self.version)
    }

    /// Whether an order counts that is credited to this email, or to none.
    pub fn includes_credit(&self, email: Option<&EmailStep>) -> bool {
        match email {
            Some(email) => self.includes(&email.journey, email.version),
            None => self.journey.is_none(),
        }
    }

    /// An email's row in its journey's report. The emails of deleted versions share an empty one,
    /// so that the rows still add up to the journey.
    pub fn reported_email(
        &self,
        journey: Option<&Arc<JourneyView>>,
        email: &EmailStep,
    ) -> v1::GoalEmail {
        let message = journey.and_then(|journey| {
            reported_message(journey, self.version, email.version, &email.place)
        });
        message.map_or_else(v1::GoalEmail::default, |message| v1::GoalEmail {
            place: message.place,
            stage: message.stage,
            label: message.label,
        })
    }
}
