//! Signal routing across journey versions and deactivations.

use crate::helper::{at, compile, key, signal};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::{Catalog, JourneyState, PlanPart, plan};
use sojourn_journey::executions::decide::Moment;
use sojourn_journey::executions::enter::enter;
use sojourn_journey::language::compiled::CompiledJourney;
use std::sync::Arc;

const FIRST_VERSION: &str = r#"
journey: j
entry: [{ on: a.start }]
stages:
  - stage: one
    transitions: [{ to: end, on: a.up }]
  - stage: end
    end: done
"#;

/// A journey with any number of versions, of which at most one is live.
struct TestCatalog {
    versions: Vec<Arc<CompiledJourney>>,
    live: Option<u32>,
    state: JourneyState,
}

impl Catalog for TestCatalog {
    fn live(&self, journey: &str) -> Option<(u32, Arc<CompiledJourney>)> {
        self.live.and_then(|v| Some((v, self.version(journey, v)?)))
    }

    fn version(&self, journey: &str, version: u32) -> Option<Arc<CompiledJourney>> {
        let at = usize::try_from(version).ok()?.checked_sub(1)?;
        self.versions.get(at).filter(|c| c.name == journey).cloned()
    }

    fn journeys_starting_on(&self, kind: &str) -> Vec<String> {
        let live = self.live("j");
        live.filter(|(_, c)| c.entry.iter().any(|e| e.on.iter().any(|o| o == kind)))
            .map(|(_, c)| c.name.clone())
            .into_iter()
            .collect()
    }

    fn state(&self, _journey: &str) -> JourneyState {
        self.state
    }
}

fn catalog_in_state(state: JourneyState) -> TestCatalog {
    TestCatalog {
        versions: vec![compile(FIRST_VERSION), compile(FIRST_VERSION)],
        live: Some(2),
        state,
    }
}

/// A customer whose run of version 1 is active.
fn customer_with_active_run() -> Customer {
    let compiled = compile(FIRST_VERSION);
    let mut customer = Customer::new(key());
    let start = signal("a.start", "s0", at("0s"));
    for event in
        enter(&compiled, 1, &customer, &start, None, 1, Moment::for_signal(&start, at("0s")))
    {
        customer.apply_event("j", None, 1, &event);
    }
    customer
}

fn planned_parts(shelf: &TestCatalog, customer: Option<&Customer>, what: &str) -> Vec<String> {
    let customer = customer.map(|c| Arc::new(c.clone()));
    let planned = plan(shelf, customer.as_ref(), &key(), &signal(what, "s", at("1h")), at("1h"));
    let texts = planned.parts.iter().map(|part| match part {
        PlanPart::Existing { run, version, .. } => format!("existing run {run} version {version}"),
        PlanPart::Enter { run, version, .. } => format!("enter run {run} version {version}"),
        PlanPart::Refused { reason, .. } => format!("refused {reason}"),
        PlanPart::Ended { run, .. } => format!("ended run {run}"),
    });
    texts.collect()
}

#[test]
fn active_runs_keep_their_version_and_new_runs_use_the_live_one() {
    let shelf = catalog_in_state(JourneyState::Active);
    assert_eq!(
        planned_parts(&shelf, Some(&customer_with_active_run()), "a.up"),
        ["existing run 1 version 1"]
    );
    assert_eq!(planned_parts(&shelf, None, "a.start"), ["enter run 1 version 2"]);
    assert_eq!(planned_parts(&shelf, None, "a.up"), [] as [&str; 0]);
}

#[test]
fn a_deactivated_journey_is_closed_to_entry() {
    let table = [
        (JourneyState::Held, "existing run 1 version 1", "refused the journey is held"),
        (JourneyState::Draining, "existing run 1 version 1", "refused the journey is draining"),
        (
            JourneyState::Dropped,
            "refused the journey is deactivated",
            "refused the journey is deactivated",
        ),
    ];
    for (state, existing, entering) in table {
        let shelf = catalog_in_state(state);
        let [found] = planned_parts(&shelf, Some(&customer_with_active_run()), "a.up")
            .try_into()
            .expect("one part");
        assert!(found.starts_with(existing), "{state:?}: {found}");
        let [found] = planned_parts(&shelf, None, "a.start").try_into().expect("one part");
        assert!(found.starts_with(entering), "{state:?}: {found}");
    }
}

#[test]
fn without_a_live_version_signals_still_reach_existing_runs() {
    let shelf = TestCatalog { live: None, ..catalog_in_state(JourneyState::Active) };
    let mut customer = customer_with_active_run();
    assert_eq!(planned_parts(&shelf, Some(&customer), "a.start"), ["existing run 1 version 1"]);
    customer.runs[0].status = sojourn_journey::executions::execution::Status::Completed;
    customer.runs[0].ended = Some(at("1m"));
    assert_eq!(planned_parts(&shelf, Some(&customer), "a.start"), ["ended run 1"]);
}

#[test]
fn a_record_keeps_the_latest_run_of_each_instance() {
    use sojourn_journey::executions::event::{Event, EventKind};
    use sojourn_journey::executions::execution::Status;

    let mut customer = customer_with_active_run();
    let event = |number, what| Event { number, at: at("2h"), occurred: at("2h"), what };
    let by = |t: &str| t.to_owned();
    customer.apply_event(
        "j",
        None,
        1,
        &event(1, EventKind::Held { actor: by("ann"), reason: by("why") }),
    );
    assert_eq!(customer.runs[0].status, Status::Held);
    customer.apply_event(
        "j",
        None,
        1,
        &event(2, EventKind::Resumed { actor: by("ann"), reason: by("why") }),
    );
    assert_eq!(customer.runs[0].status, Status::Active);

    let ended = EventKind::Ended {
        status: Status::Exited,
        stage: by("one"),
        outcome: Some(by("gone")),
        by: None,
        lapsed: None,
    };
    customer.apply_event("j", None, 1, &event(3, ended.clone()));
    assert_eq!((customer.runs[0].status, customer.runs[0].ended), (Status::Exited, Some(at("2h"))));

    for run in 2..5 {
        let started = EventKind::Started {
            journey: by("j"),
            version: 2,
            customer: key(),
            instance: None,
            run,
            stage: by("one"),
        };
        customer.apply_event("j", None, run, &event(0, started));
        customer.apply_event("j", None, run, &event(1, ended.clone()));
    }
    assert_eq!(customer.runs.iter().map(|r| (r.run, r.version)).collect::<Vec<_>>(), [(4, 2)]);
}

const PER_INSTANCE_JOURNEY: &str = r#"
journey: each
entry: [{ on: a.start }]
instance_key: signal.data.i
reentry: { mode: never }
stages:
  - stage: one
    transitions: [{ to: end, on: a.up }]
  - stage: end
    end: done
"#;

#[test]
fn a_full_record_drops_the_earliest_ended_runs_and_never_reuses_run_numbers() {
    use sojourn_journey::data::time::Span;
    use sojourn_journey::executions::event::{Event, EventKind};
    use sojourn_journey::executions::execution::Status;
    use sojourn_journey::limits::MAX_RUNS_PER_CUSTOMER;

    let mut customer = Customer::new(key());
    let note = |customer: &mut Customer, instance: &str, run, second, what| {
        let time = at("0s").plus(Span::from_seconds(second));
        let event = Event { number: 0, at: time, occurred: time, what };
        customer.apply_event("each", Some(instance), run, &event);
    };
    let started = |instance: &str, run| EventKind::Started {
        journey: "each".to_owned(),
        version: 1,
        customer: key(),
        instance: Some(instance.to_owned()),
        run,
        stage: "one".to_owned(),
    };
    let ended = || EventKind::Ended {
        status: Status::Completed,
        stage: "end".to_owned(),
        outcome: None,
        by: None,
        lapsed: None,
    };

    // The oldest run stays active. The others end in the reverse of the order in which they
    // started.
    note(&mut customer, "active", 1, 0, started("active", 1));
    let run_of = |n| if n == MAX_RUNS_PER_CUSTOMER - 1 { 7 } else { 1 };
    for n in 1..MAX_RUNS_PER_CUSTOMER {
        let name = n.to_string();
        let run = run_of(n);
        note(&mut customer, &name, run, 1, started(&name, run));
    }
    for n in 1..MAX_RUNS_PER_CUSTOMER {
        let second = (2 * MAX_RUNS_PER_CUSTOMER - n) as i64;
        note(&mut customer, &n.to_string(), run_of(n), second, ended());
    }
    assert_eq!((customer.runs.len(), customer.forgotten), (MAX_RUNS_PER_CUSTOMER, 0));

    let has = |customer: &Customer, instance: &str| {
        customer.runs.iter().any(|r| r.instance.as_deref() == Some(instance))
    };
    let last = (MAX_RUNS_PER_CUSTOMER - 1).to_string();
    assert!(has(&customer, &last));
    note(&mut customer, "new", 1, 1_000, started("new", 1));
    assert_eq!((customer.runs.len(), customer.forgotten), (MAX_RUNS_PER_CUSTOMER, 7));
    assert!(!has(&customer, &last), "it ended first");
    assert!(has(&customer, "active") && has(&customer, "new") && has(&customer, "1"));

    for n in 0..3 * MAX_RUNS_PER_CUSTOMER {
        let name = format!("more{n}");
        let second = 2_000 + n as i64;
        note(&mut customer, &name, 8, second, started(&name, 8));
        note(&mut customer, &name, 8, second, ended());
        assert_eq!(customer.runs.len(), MAX_RUNS_PER_CUSTOMER);
    }
    assert!(has(&customer, "active") && has(&customer, "new"));
    assert_eq!(customer.forgotten, 8);

    // A dropped run no longer prevents re-entry, and its number is not reused. A remembered run
    // still prevents it.
    let shelf = TestCatalog {
        versions: vec![compile(PER_INSTANCE_JOURNEY)],
        live: Some(1),
        state: JourneyState::Active,
    };
    let planned = |what: &str, instance: &str| {
        let what = format!(r#"{what} {{"i":"{instance}"}}"#);
        planned_parts(&shelf, Some(&customer), &what)
    };
    let kept = format!("more{}", 3 * MAX_RUNS_PER_CUSTOMER - 1);
    assert_eq!(planned("a.start", "1"), ["enter run 9 version 1"]);
    let known = planned("a.start", &kept);
    assert!(known[0].starts_with("refused re-entry"), "{known:?}");
    // A signal for an ended run gets `ended` while the record has the run, and matches nothing
    // afterwards.
    assert_eq!(planned("a.up", &kept), ["ended run 8"]);
    assert_eq!(planned("a.up", "1"), [] as [&str; 0]);
}
