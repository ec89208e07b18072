//! The dry run of a retention period, and the confirmation that lets it be set.

use super::search::{self, MAX_EXAMPLES};
use super::{CUSTOMERS_SETTING, DAY_MICROS, cutoff, history, validate};
use crate::privacy::service::PrivacyService;
use sojourn_engine::clock;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::page_token::{self, Hex, PageToken, Protobuf};
use sojourn_proto::cluster::FindInactive;
use sojourn_proto::v1;
use tokio::time::Instant;
use tonic::Status;

sojourn_node_runtime::page_token! {
    /// A dry run between its pages.
    struct DryRunProgress {
        seal: Hex<16>,
        started_at: Hex<16>,
        shard: u16,
        after: Option<Hex<16>>,
        counts: Protobuf<v1::RetentionCounts>,
    } joined by "."
}

sojourn_node_runtime::page_token! {
    /// Shows that a dry run has finished. It guards against mistakes, and is no secret.
    struct DryRunConfirmation {
        seal: Hex<16>,
        started_at: Hex<16>,
    } joined by "-"
}

/// Ties a token to one dry run.
fn token_signature(
    api: &PrivacyService,
    workspace: &str,
    setting: &str,
    days: u32,
    started_at: Hex<16>,
) -> Hex<16> {
    let cluster = &api.membership.cluster;
    let at = started_at.0;
    // Every node must compute the same hash, and 0.6.0 leaves out this name.
    let setting = if setting == CUSTOMERS_SETTING { "" } else { setting };
    let text = format!("{cluster} {workspace} {days} {at}{setting}");
    Hex(xxhash_rust::xxh3::xxh3_64(text.as_bytes()))
}

/// Whether `text` is the confirmation of a recent dry run of this period.
pub(super) fn is_valid_confirmation(
    api: &PrivacyService,
    workspace: &str,
    setting: &str,
    days: u32,
    text: &str,
) -> bool {
    DryRunConfirmation::decode(text).is_some_and(|found| {
        let age = clock::wall().0.abs_diff(found.started_at.0.cast_signed());
        age < DAY_MICROS.unsigned_abs()
            && found.seal == token_signature(api, workspace, setting, days, found.started_at)
    })
}

fn add_to_total(total: &mut v1::RetentionCounts, part: v1::RetentionCounts) {
    total.inactive = total.inactive.saturating_add(part.inactive);
    total.active = total.active.saturating_add(part.active);
    total.in_journey = total.in_journey.saturating_add(part.in_journey);
    total.awaiting = total.awaiting.saturating_add(part.awaiting);
    if let Some(part) = part.history {
        let total = total.history.get_or_insert_default();
        total.records = total.records.saturating_add(part.records);
        total.signals = total.signals.saturating_add(part.signals);
        total.executions = total.executions.saturating_add(part.executions);
    }
}

/// Handles `Retention.Preview`.
pub(in crate::privacy) async fn preview(
    api: &PrivacyService,
    call: CallContext,
    request: v1::PreviewRetentionRequest,
) -> Result<v1::PreviewRetentionResponse, Status> {
    dry_run(api, call, request, CUSTOMERS_SETTING).await
}

pub(super) async fn dry_run(
    api: &PrivacyService,
    call: CallContext,
    request: v1::PreviewRetentionRequest,
    setting: &str,
) -> Result<v1::PreviewRetentionResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let days = request.days;
    validate(days)?;

    let belongs = |token: &DryRunProgress| {
        token.seal == token_signature(api, space, setting, days, token.started_at)
    };
    let mut progress =
        page_token::read_matching(&request.page_token, belongs)?.unwrap_or_else(|| {
            let started_at = Hex(clock::wall().0.cast_unsigned());
            DryRunProgress {
                seal: token_signature(api, space, setting, days, started_at),
                started_at,
                shard: 0,
                after: None,
                counts: Protobuf(v1::RetentionCounts::default()),
            }
        });
    let mut response = v1::PreviewRetentionResponse {
        inactive_before: cutoff(days, progress.started_at.0.cast_signed()),
        ..Default::default()
    };

    let until = Instant::now() + call.time_left() / 2;
    while progress.shard < api.shards.count() {
        let part = FindInactive {
            shard: progress.shard.into(),
            after: progress.after.map(|hash| hash.0),
            before: response.inactive_before,
            list: false,
            history_days: if setting == CUSTOMERS_SETTING { 0 } else { days },
        };
        let found = search::find_inactive(api, &call, space, part).await?;
        if setting != CUSTOMERS_SETTING {
            history::set_cutoff_and_warnings(api, space, days, found.history_period, &mut response);
        }

        let named = usize::try_from(progress.counts.0.inactive).unwrap_or(usize::MAX);
        let room = MAX_EXAMPLES.saturating_sub(named);
        response.examples.extend(found.examples.into_iter().take(room));
        add_to_total(&mut progress.counts.0, found.counts.unwrap_or_default());
        progress.after = found.next.map(Hex);
        progress.shard += u16::from(found.next.is_none());
        if Instant::now() >= until {
            break;
        }
    }

    response.counts = Some(progress.counts.0);
    if progress.shard < api.shards.count() {
        response.next_page_token = progress.encode();
    } else {
        let seal = progress.seal;
        let started_at = progress.started_at;
        response.confirmation = DryRunConfirmation { seal, started_at }.encode();
    }
    Ok(response)
}
