//! Registers the RPCs for broadcasts, and the job that starts and ends them.

use super::{change, drafts, edit, job, read, subject_test, title, web_version};
use crate::batches::BatchesService;
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>, service: &BatchesService) {
    rpcs!(registry, service.clone() => audiences {
        PreviewBroadcast => change::preview, CatalogOwner, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        SendBroadcast => change::send, CatalogOwner, ExecutionsAct, limit MAX_SMALL_MESSAGE_BYTES;
        GetBroadcast => read::get, CatalogOwner, JourneysRead, limit MAX_SMALL_MESSAGE_BYTES;
        ListBroadcasts => read::list, CatalogOwner, JourneysRead, limit MAX_SMALL_MESSAGE_BYTES;
        ListBroadcastTitles => title::list, CatalogOwner, JourneysRead, limit MAX_SMALL_MESSAGE_BYTES;
        RenameBroadcast => title::rename, CatalogOwner, JourneysDraft, limit MAX_SMALL_MESSAGE_BYTES;
        PauseBroadcast => change::pause, CatalogOwner, ExecutionsAct, limit MAX_SMALL_MESSAGE_BYTES;
        ResumeBroadcast => change::resume, CatalogOwner, ExecutionsAct, limit MAX_SMALL_MESSAGE_BYTES;
        RescheduleBroadcast => change::reschedule, CatalogOwner, ExecutionsAct, limit MAX_SMALL_MESSAGE_BYTES;
        EditBroadcast => edit::correct, CatalogOwner, ExecutionsAct, check edit::check_correct, limit MAX_SMALL_MESSAGE_BYTES;
        PickBroadcastSubject => subject_test::pick, CatalogOwner, ExecutionsAct, limit MAX_SMALL_MESSAGE_BYTES;
        CancelBroadcast => change::cancel, CatalogOwner, ExecutionsAct, limit MAX_SMALL_MESSAGE_BYTES;
        SetBroadcastWebVersion => web_version::set_online, CatalogOwner, ExecutionsAct, limit MAX_SMALL_MESSAGE_BYTES;
        PutBroadcastDraft => drafts::put, CatalogOwner, JourneysDraft, limit MAX_SMALL_MESSAGE_BYTES;
        ListBroadcastDrafts => drafts::list, CatalogOwner, JourneysRead, limit MAX_SMALL_MESSAGE_BYTES;
        DeleteBroadcastDraft => drafts::delete, CatalogOwner, JourneysDraft, limit MAX_SMALL_MESSAGE_BYTES;
    });
    registry.add_job(Job::restartable("broadcasts", service, job::run));
}
