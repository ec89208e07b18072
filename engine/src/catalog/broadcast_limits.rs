//! The relays' daily limits for broadcasts, and the emails that count towards them.
//!
//! A limit holds for any 24 hours, so it fits a provider's quota wherever that provider's day
//! starts. Each email is counted here before it is sent, so neither a failover nor a crash can
//! exceed the limit. A crash can only leave some of it unused.

use super::{Catalog, CatalogState, ChangeError};
use crate::clock;
use sojourn_journey::data::time::{Span, Time};
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::stored::{BroadcastLimitUse, BroadcastsInMinute, CatalogBroadcastLimit};
use sojourn_proto::v1::{BroadcastLimit, BroadcastLimitStatus};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// How long an email counts: a day, and a margin because it is counted before the relay has it.
const PERIOD: Span = Span::from_seconds(24 * 3_600 + 5);
const MINUTE: Span = Span::from_seconds(60);
/// How often a forecast waits for the limit before it extrapolates.
const MAX_FORECAST_STEPS: usize = 3_000;

/// All limits, by the relay's name, which is empty for the default relay. Cloning is cheap.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct BroadcastLimits(BTreeMap<String, Arc<DailyLimit>>);

/// One relay's limit, and its use.
#[derive(Clone, Debug, PartialEq)]
pub struct DailyLimit(CatalogBroadcastLimit);

impl BroadcastLimits {
    pub fn get(&self, relay: &str) -> Option<&DailyLimit> {
        self.0.get(relay).map(|limit| &**limit)
    }

    pub fn all(&self) -> impl Iterator<Item = &DailyLimit> {
        self.0.values().map(|limit| &**limit)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Sets or removes a limit. The emails that an earlier limit has counted still count.
    pub(super) fn save_or_delete(&mut self, relay: String, new: Option<BroadcastLimit>, now: Time) {
        let old = self.0.remove(&relay);
        let Some(new) = new else { return };

        let empty =
            || DailyLimit(CatalogBroadcastLimit { relay: relay.clone(), ..Default::default() });
        let mut limit = old.map_or_else(empty, Arc::unwrap_or_clone);
        limit.change_settings(new, now);
        self.0.insert(relay, Arc::new(limit));
    }

    pub(super) fn record_use(&mut self, change: &BroadcastLimitUse) {
        if let Some(limit) = self.0.get_mut(&change.relay) {
            Arc::make_mut(limit).record_use(change.count, &change.returned, Time(change.at));
        }
    }

    pub(super) fn to_stored(&self) -> Vec<CatalogBroadcastLimit> {
        self.all().map(|limit| limit.0.clone()).collect()
    }

    pub(super) fn from_stored(all: Vec<CatalogBroadcastLimit>) -> BroadcastLimits {
        let by_relay = all.into_iter().map(|one| (one.relay.clone(), Arc::new(DailyLimit(one))));
        BroadcastLimits(by_relay.collect())
    }
}

impl DailyLimit {
    pub fn relay(&self) -> &str {
        &self.0.relay
    }

    pub fn settings(&self) -> BroadcastLimit {
        self.0.limit.unwrap_or_default()
    }

    /// The limit, as far as it has risen.
    pub fn current(&self, now: Time) -> u32 {
        if self.0.rises_at.is_none_or(|at| now.0 < at) {
            return self.0.current;
        }
        let settings = self.settings();
        let rise = (u64::from(self.0.current) * u64::from(settings.rise_percent)).div_ceil(100);
        let raised = self.0.current.saturating_add(u32::try_from(rise).unwrap_or(u32::MAX));
        raised.min(settings.up_to)
    }

    /// When there is room again; `None` if there is room now.
    pub fn continues_at(&self, now: Time) -> Option<Time> {
        // A later time than this came from a clock that has since been corrected.
        let latest = now.plus(PERIOD).plus(PERIOD);
        self.last_full_until().filter(|until| now < *until && *until < latest)
    }

    /// Like [`DailyLimit::continues_at`], even if that time has passed.
    pub fn last_full_until(&self) -> Option<Time> {
        self.0.full_until.map(Time)
    }

    pub fn status(&self, now: Time) -> BroadcastLimitStatus {
        BroadcastLimitStatus {
            relay: self.0.relay.clone(),
            limit: self.0.limit,
            today: self.current(now),
            used: self.used(now),
            continues_at: self.continues_at(now).map(|at| at.0),
        }
    }

    /// Counts `emails` as if each were sent as early as possible from `start` on, and returns the
    /// time of the last. Call it on a copy, to forecast.
    pub fn simulate_sending(&mut self, mut emails: u64, start: Time) -> Time {
        let mut now = start;
        for _ in 0..MAX_FORECAST_STEPS {
            let count = self.room(now).min(u32::try_from(emails).unwrap_or(u32::MAX));
            self.record_use(count, &[], now);
            emails -= u64::from(count);
            if emails == 0 {
                return now;
            }
            now = self.last_full_until().unwrap_or(now);
        }

        let days = (emails - 1) / u64::from(self.current(now).max(1));
        now.plus(Span(PERIOD.0.saturating_mul(i64::try_from(days).unwrap_or(i64::MAX))))
    }

    fn used(&self, now: Time) -> u32 {
        self.0.used.iter().filter(|minute| still_counts(minute, now)).map(|one| one.count).sum()
    }

    fn room(&self, now: Time) -> u32 {
        self.current(now).saturating_sub(self.used(now))
    }

    fn change_settings(&mut self, new: BroadcastLimit, now: Time) {
        self.catch_up(now);
        if new.rise_percent > 0 && new.per_day == self.settings().per_day {
            self.0.current = self.0.current.min(new.up_to);
        } else {
            self.0.current = new.per_day;
            self.0.current_since = now.0;
        }
        self.0.limit = Some(new);
        self.0.rises_at = None;
        self.plan_ahead(now);
    }

    fn record_use(&mut self, count: u32, returned: &[i64], now: Time) {
        self.catch_up(now);
        let used = &mut self.0.used;
        let is_same_minute = |one: &BroadcastsInMinute, at: i64| one.at / MINUTE.0 == at / MINUTE.0;
        for at in returned {
            if let Some(minute) = used.iter_mut().find(|one| is_same_minute(one, *at)) {
                minute.count = minute.count.saturating_sub(1);
                self.0.rises_at = None;
            }
        }

        match used.iter_mut().find(|one| is_same_minute(one, now.0)) {
            Some(_) if count == 0 => {}
            Some(minute) => {
                minute.at = minute.at.max(now.0);
                minute.count += count;
            }
            None => used.push(BroadcastsInMinute { at: now.0, count }),
        }
        used.retain(|minute| minute.count > 0);
        used.sort_by_key(|minute| minute.at);
        self.plan_ahead(now);
    }

    /// Applies a rise that is due, and forgets the emails that no longer count.
    fn catch_up(&mut self, now: Time) {
        self.0.current = self.current(now);
        if let Some(at) = self.0.rises_at.take_if(|at| *at <= now.0) {
            self.0.current_since = at;
        }
        self.0.used.retain(|minute| still_counts(minute, now));
    }

    /// If the limit has been reached, works out when there is room again, and when it rises.
    fn plan_ahead(&mut self, now: Time) {
        let mut newer = 0;
        let blocking = self.0.used.iter().rev().find(|minute| {
            newer += minute.count;
            newer >= self.0.current
        });
        let Some(frees_at) = blocking.map(|minute| Time(minute.at).plus(PERIOD)) else {
            self.0.full_until.take_if(|until| *until > now.0);
            return;
        };

        let settings = self.settings();
        if settings.rise_percent > 0 && self.0.current < settings.up_to {
            let earliest = Time(self.0.current_since).plus(PERIOD);
            self.0.rises_at.get_or_insert(frees_at.max(earliest).0);
        }
        self.0.full_until = Some(self.0.rises_at.map_or(frees_at.0, |at| at.min(frees_at.0)));
    }
}

/// Emails that a wrong clock dated far in the future do not count.
fn still_counts(minute: &BroadcastsInMinute, now: Time) -> bool {
    now.since(Time(minute.at)).0.abs() < PERIOD.0
}

impl Catalog {
    /// Counts as many of the wanted emails as fit, and takes back the returned ones. The result has
    /// their number and time.
    ///
    /// # Errors
    /// As for [`ChangeError`]. If the outcome is unknown, the emails may count without being sent.
    pub async fn use_broadcast_limit(
        &self,
        mut wanted: BroadcastLimitUse,
        deadline: Duration,
    ) -> Result<BroadcastLimitUse, ChangeError> {
        let prepare = |state: &CatalogState| {
            let now = clock::wall();
            wanted.at = now.0;
            let Some(limit) = state.broadcast_limits.get(&wanted.relay) else {
                return Ok(None);
            };
            wanted.count = wanted.count.min(limit.room(now));
            let has_changed = wanted.count > 0
                || !wanted.returned.is_empty()
                || limit.continues_at(now).is_none();
            Ok(has_changed.then(|| Change::BroadcastLimitUse(wanted.clone())))
        };
        self.change_without_awaiting_view("sojourn", deadline, prepare).await?;
        Ok(wanted)
    }
}

#[cfg(test)]
mod tests;
