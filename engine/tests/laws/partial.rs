//! Property tests: a scan that decodes only part of each record gives the same result as one that
//! decodes all of it.

use crate::engine::Engine;
use crate::past::{definitions, events, is_definition, perform};
use crate::random::Random;
use crate::script::{Step, WORKSPACE};
use sojourn_engine::audience::{fill_from_history, with_current_memberships};
use sojourn_engine::shard::queries::scan::RecordDetail;
use sojourn_engine::shard::replica::customer::{CustomerState, pack};
use sojourn_journey::customers::audience::{Audience, Audiences};
use std::sync::Arc;

fn generate(random: &mut Random) -> Vec<Step> {
    [definitions(random, "app.login"), events(random, false)].concat()
}

fn engine_after<'a>(steps: impl Iterator<Item = &'a Step>) -> Engine {
    let mut engine = Engine::start();
    steps.for_each(|step| perform(&mut engine, step));
    engine
}

fn audiences(engine: &Engine) -> Arc<Audiences> {
    let view = engine.shard.context.view();
    view.workspace_or_empty(WORKSPACE).audiences.clone()
}

fn decode_partially(record: &CustomerState, detail: RecordDetail<'_>) -> CustomerState {
    detail.unpack(&pack(&vec![record.clone()])).expect("a readable record").remove(0)
}

#[test]
fn a_partly_decoded_record_lacks_only_the_unrequested_fields() {
    let parse = |when: &str| Audience::parse(&format!("audience: a\nwhen: {when}")).expect(when);
    let everything = parse("size(customer) > 1 && happened(app.login)");
    let by_signal = parse("happened(app.login)");
    let by_plan = parse("customer.plan == 'pro'");
    crate::check(generate, |steps| {
        for record in engine_after(steps.iter()).records() {
            let mut activity = decode_partially(&record, RecordDetail::Whole);
            activity.executions.clear();
            activity.sends = None;
            Arc::make_mut(&mut activity.customer).broadcasts = None;

            let mut profile = activity.without_trace();
            profile.recent.clear();
            let customer = Arc::make_mut(&mut profile.customer);
            customer.runs.clear();
            customer.activity = Default::default();

            let oldest = |state: &CustomerState| {
                state.customer.attributes.values().map(|a| a.occurred).min()
            };
            if oldest(&decode_partially(&record, RecordDetail::Verdict(&by_signal)))
                != oldest(&profile)
            {
                return Err(format!("the oldest attribute of {profile:#?} is missing"));
            }

            let mut plan = profile.clone();
            let customer = Arc::make_mut(&mut plan.customer);
            customer.attributes.retain(|name, _| name == "plan");
            customer.audiences = Default::default();

            for (detail, expected) in [
                (RecordDetail::Verdict(&everything), activity),
                (RecordDetail::Verdict(&by_plan), plan),
                (RecordDetail::Profile, profile),
            ] {
                let found = decode_partially(&record, detail);
                if found != expected {
                    return Err(format!("{found:#?}\ndiffers from\n{expected:#?}"));
                }
            }
        }
        Ok(())
    });
}

#[test]
fn an_audience_preview_agrees_with_a_fully_recomputed_record() {
    let is_draft = |step: &Step| matches!(step, Step::SaveAudience("second" | "third", _));
    crate::check(generate, |steps| {
        let previewed = audiences(&engine_after(steps.iter().filter(is_definition)));
        let engine = engine_after(steps.iter().filter(|step| !is_draft(step)));
        let context = &engine.shard.context;
        let mut records = engine.records();
        // Skip merged customers. Reading their other records blocks, which this single-threaded
        // runtime cannot do.
        records.retain(|r| r.pointer().is_none() && r.customer.links.linked.is_empty());

        for record in &records {
            let hash = record.id().hash;
            let now = record.changed_at();
            for audience in previewed.all().iter().map(|saved| &saved.audience) {
                let index = audiences(&engine).with_audience(audience.clone(), now);
                let whole = with_current_memberships(context, &index, hash, record, now)
                    .expect("a history");

                let mut partial = decode_partially(record, RecordDetail::Verdict(audience));
                if !audience.measures().is_empty() {
                    let fill = index.start_backfill_for(audience, &partial.customer);
                    let fill = fill_from_history(context, fill, hash, &partial).expect("a history");
                    index.apply_backfill(Arc::make_mut(&mut partial.customer), fill, now);
                }

                let found = audience.verdict(&partial.customer, now);
                let expected = audience.verdict(&whole, now);
                if found != expected {
                    return Err(format!("{}: {found:?}, not {expected:?}", audience.name));
                }
            }
        }
        Ok(())
    });
}
