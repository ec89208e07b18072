//! Properties of migrations between journey versions.

use crate::journeys::{ALL_FEATURES, CosmeticEdits, random_list};
use crate::scenario::{Operation, Scenario};
use crate::world::{World, time};
use crate::{check, compare_lines};

#[test]
fn migrating_to_an_equivalent_version_changes_nothing() {
    check(
        |random| {
            let mut scenario = Scenario::random(random, ALL_FEATURES, &["a", "b"]);
            let [renamed, reordered, padded] = [(); 3].map(|()| !random.one_in(3));
            let merges = random.one_in(2);
            scenario.next = Some((
                scenario.journey.clone(),
                CosmeticEdits { renamed, reordered, padded, keeps_routes: merges },
            ));
            if merges {
                scenario.insert(random, 2, "a", Operation::Merge);
            }
            scenario.insert(random, 1, "a", Operation::Migrate);
            scenario
        },
        |scenario| {
            let unmigrated = scenario.without(|step| step.what == Operation::Migrate);
            let migrated = World::run(scenario);
            compare_lines(&World::run(&unmigrated).behaviour(), &migrated.behaviour())?;
            Ok(migrated.simulation.executions().any(|e| e.version == 2))
        },
    );
}

#[test]
fn migrating_in_the_first_visit_is_like_starting_on_the_new_version() {
    check(
        |random| {
            let mut scenario = Scenario::random(random, ALL_FEATURES, &["a"]);
            scenario.journey.reentry = "never";
            let first = &mut scenario.journey.stages[0];
            first.ways.truncate(1 + random.below(2));
            if let Some(way) = first.ways.first_mut() {
                way.keys.retain(|key| key.starts_with("wh") || key.starts_with("do"));
                way.list = Some((random.pick(&["all", "sequence"]), random_list(random)));
                way.to = way.to.or(Some(1));
            }

            let mut next = scenario.journey.clone();
            let ways = next.stages.iter_mut().flat_map(|stage| &mut stage.ways);
            for (_, kinds) in ways.filter(|way| way.to.is_some()).flat_map(|way| &mut way.list) {
                *kinds = random_list(random);
            }
            scenario.next = Some((next, CosmeticEdits::default()));

            let later = scenario.steps.split_off(scenario.steps.len().min(8));
            scenario.insert(random, 1, "a", Operation::Migrate);
            for step in later {
                scenario.push(random, step.who, step.what);
            }
            scenario
        },
        |scenario| {
            let Some(index) = scenario.find(&Operation::Migrate) else { return Ok(false) };
            let Some((next, _)) = &scenario.next else { return Ok(false) };

            let mut direct = scenario.without(|step| step.what == Operation::Migrate);
            direct.journey = next.clone();
            let is_in_first_visit = |on: &Scenario| {
                let mut world = World::new(on).run_steps(&on.steps[..index]);
                world.simulation.advance(time(scenario.steps[index].at));
                world.active_execution("a").is_some_and(|run| run.visit.number == 1)
            };
            if !is_in_first_visit(scenario) || !is_in_first_visit(&direct) {
                return Ok(false);
            }
            compare_lines(&World::run(&direct).behaviour(), &World::run(scenario).behaviour())
                .map(|()| true)
        },
    );
}
