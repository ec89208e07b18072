//! Registers the RPCs for people and logins, and the job that issues the first administrator's
//! code.

use super::{PeopleService, account, first_administrator, login, members, providers};
use super::{authenticator, intervention, joining, policy, removal, reset};
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    let service = PeopleService {
        api: registry.api.clone(),
        logins: Default::default(),
        subscriptions: registry.subscriptions.clone(),
    };
    rpcs!(registry, service.clone() => logins {
        GetPolicy => policy::get, Receiver, ClusterRead, limit MAX_SMALL_MESSAGE_BYTES;
        UpdatePolicy => policy::update, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        RequestReset => reset::request, Receiver, Public, limit MAX_SMALL_MESSAGE_BYTES;
        GenerateKey => authenticator::generate_key, Receiver, Public, limit MAX_SMALL_MESSAGE_BYTES;
        GetCodes => authenticator::get, Receiver, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        EnableCodes => authenticator::enable, CatalogOwner, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        DisableCodes => authenticator::disable, CatalogOwner, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        RenewRecoveryCodes => authenticator::renew_recovery_codes, CatalogOwner, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
    });

    rpcs!(registry, service.clone() => members {
        PreviewRemoval => removal::preview, Receiver, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        Disable => intervention::disable, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        Enable => intervention::enable, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        ListSessions => intervention::list_sessions, Receiver, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        EndSessions => intervention::end_sessions, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        ResetCodes => intervention::reset_codes, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        ListInvitations => joining::list, Receiver, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        AnswerInvitation => joining::answer, CatalogOwner, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
    });

    rpcs!(registry, service.clone() => people {
        GetLoginOptions => login::options, Receiver, Public, limit MAX_SMALL_MESSAGE_BYTES;
        Login => login::login, Receiver, Public, limit MAX_SMALL_MESSAGE_BYTES;
        BeginLogin => providers::begin_login, Receiver, Public, limit MAX_SMALL_MESSAGE_BYTES;
        FinishLogin => login::finish, Receiver, Public, limit MAX_SMALL_MESSAGE_BYTES;
        GetInvitation => login::get_invitation, Receiver, Public, limit MAX_SMALL_MESSAGE_BYTES;
        AcceptInvitation => login::accept_invitation, Receiver, Public, limit MAX_SMALL_MESSAGE_BYTES;
        Logout => account::logout, Receiver, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        CreateLoginCode => account::create_login_code, CatalogOwner, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        GetSelf => account::get, Receiver, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        UpdateSelf => account::update, CatalogOwner, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        ChangePassword => account::change_password, CatalogOwner, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        ListSessions => account::list_sessions, Receiver, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        EndSession => account::end_session, CatalogOwner, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        List => members::list, Receiver, MembersRead, limit MAX_SMALL_MESSAGE_BYTES;
        Get => members::get, Receiver, MembersRead, limit MAX_SMALL_MESSAGE_BYTES;
        Invite => members::invite, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        Grant => members::grant, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        Remove => removal::remove, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        ResetPassword => members::reset_password, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        PutProvider => providers::put, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        ListProviders => providers::list, Receiver, ClusterRead, limit MAX_SMALL_MESSAGE_BYTES;
        DeleteProvider => providers::delete, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
    });

    rpcs!(registry, service => logintests {
        Begin => providers::test_login::begin, Receiver, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        Finish => providers::test_login::finish, Receiver, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
    });

    let context = (registry.api.clone(), registry.config.data.dir.clone());
    let maintain = |(api, dir)| first_administrator::maintain_setup_code(api, dir);
    registry.add_job(Job::restartable("first_administrator", &context, maintain));
}
