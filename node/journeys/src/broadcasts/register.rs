//! Registers the RPCs for broadcasts, and the job that starts and ends them.

use super::{change, drafts, edit, job, read, subject_test, web_version};
use crate::batches::BatchesService;
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>, service: &BatchesService) {
    rpcs!(registry, service.clone() => audiences {
        PreviewBroadcast => change::preview, CatalogOwner, ExecutionsRead, needs Audiences, check change::check_preview, limit MAX_SMALL_MESSAGE_BYTES;
        SendBroadcast => change::send, CatalogOwner, ExecutionsAct, needs Audiences, check change::check_send, limit MAX_SMALL_MESSAGE_BYTES;
        GetBroadcast => read::get, CatalogOwner, JourneysRead, needs Audiences, limit MAX_SMALL_MESSAGE_BYTES;
        ListBroadcasts => read::list, CatalogOwner, JourneysRead, needs Audiences, limit MAX_SMALL_MESSAGE_BYTES;
        PauseBroadcast => change::pause, CatalogOwner, ExecutionsAct, needs Audiences, limit MAX_SMALL_MESSAGE_BYTES;
        ResumeBroadcast => change::resume, CatalogOwner, ExecutionsAct, needs Audiences, limit MAX_SMALL_MESSAGE_BYTES;
        RescheduleBroadcast => change::reschedule, CatalogOwner, ExecutionsAct, needs BroadcastChoices, check change::check_reschedule, limit MAX_SMALL_MESSAGE_BYTES;
        EditBroadcast => edit::replace_email, CatalogOwner, ExecutionsAct, needs BroadcastEmails, limit MAX_SMALL_MESSAGE_BYTES;
        PickBroadcastSubject => subject_test::pick, CatalogOwner, ExecutionsAct, needs SubjectTests, limit MAX_SMALL_MESSAGE_BYTES;
        CancelBroadcast => change::cancel, CatalogOwner, ExecutionsAct, needs Audiences, limit MAX_SMALL_MESSAGE_BYTES;
        SetBroadcastWebVersion => web_version::set_online, CatalogOwner, ExecutionsAct, needs WebVersions, limit MAX_SMALL_MESSAGE_BYTES;
        PutBroadcastDraft => drafts::put, CatalogOwner, JourneysDraft, needs BroadcastEmails, limit MAX_SMALL_MESSAGE_BYTES;
        ListBroadcastDrafts => drafts::list, CatalogOwner, JourneysRead, needs BroadcastEmails, limit MAX_SMALL_MESSAGE_BYTES;
        DeleteBroadcastDraft => drafts::delete, CatalogOwner, JourneysDraft, needs BroadcastEmails, limit MAX_SMALL_MESSAGE_BYTES;
    });
    registry.add_job(Job::restartable("broadcasts", service, job::run));
}
