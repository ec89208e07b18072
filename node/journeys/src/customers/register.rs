//! Registers the RPCs for customers.

use super::CustomersService;
use super::messages::MessagesService;
use crate::batches::BatchesService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>, batches: &BatchesService) {
    rpcs!(registry, CustomersService::from(registry.api.clone()) => customers {
        Find => CustomersService::find, Receiver, ExecutionsRead;
        List => CustomersService::list, Receiver, ExecutionsRead;
        Get => CustomersService::get, Receiver, ExecutionsRead;
        ChangeTags => CustomersService::change_tags, Receiver, ExecutionsAct;
        ListTags => CustomersService::list_tags, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        GetConsentCounts => CustomersService::get_consent_counts, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        RecordConsent => CustomersService::record_consent, Receiver, ExecutionsAct, limit MAX_SMALL_MESSAGE_BYTES;
        ListAccounts => CustomersService::list_accounts, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        ListMembers => CustomersService::list_members, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        ListRows => CustomersService::list_rows, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
    });
    let messages = MessagesService { api: registry.api.clone(), batches: batches.clone() };
    rpcs!(registry, messages => customers {
        ListMessages => MessagesService::list, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
    });
}
