//! Random journeys of up to six stages, with loops.

use crate::random::Random;
use std::fmt::Write;

pub const KINDS: [&str; 4] = ["x.o.a", "x.o.b", "x.o.c", "x.o.d"];
pub const START: &str = "x.o.start";
/// The signal type that leads to the goal from every stage, if [`Journey::shortcut`] is set.
pub const PAID: &str = "x.o.paid";

/// The language features that a generated journey may use.
#[derive(Clone, Copy)]
pub struct AllowedFeatures {
    /// `after`, `absent`, `idle`, repeats and windows.
    pub timers: bool,
    /// `all`, `absent`, `idle` and repeats. Without these, the triggers are `on`, `after` and
    /// `sequence`.
    pub patterns: bool,
    /// Conditions on facts, variables and the results of tasks.
    pub state: bool,
    /// Conditions on the customer.
    pub customer: bool,
    pub splits: bool,
    /// End stages, exit rules and deadlines.
    pub endings: bool,
}

pub const ALL_FEATURES: AllowedFeatures = AllowedFeatures {
    timers: true,
    patterns: true,
    state: true,
    customer: true,
    splits: true,
    endings: true,
};

#[derive(Clone)]
pub struct Journey {
    pub reentry: &'static str,
    pub stages: Vec<Stage>,
    /// Additional top-level keys, as YAML.
    pub extras: Vec<String>,
    /// The goal's stage and window.
    pub goal: Option<(usize, &'static str)>,
    /// Whether every stage leads to the goal on [`PAID`].
    pub shortcut: bool,
    /// Names for the stages, in place of `s0`, `s1` and so on.
    pub names: Vec<&'static str>,
}

#[derive(Clone, Default)]
pub struct Stage {
    /// Additional stage keys, as YAML. They refer to no stage, so renaming does not affect them.
    pub extras: Vec<String>,
    pub repeat: Option<String>,
    pub ways: Vec<TransitionSpec>,
    pub split: Option<[usize; 2]>,
    pub end: Option<&'static str>,
}

#[derive(Clone)]
pub struct TransitionSpec {
    pub to: Option<usize>,
    /// `all` or `sequence`, and its types.
    pub list: Option<(&'static str, Vec<&'static str>)>,
    pub keys: Vec<String>,
}

/// Differences in a journey's text that must not change what it does.
#[derive(Clone, Copy, Default)]
pub struct CosmeticEdits {
    pub renamed: bool,
    pub reordered: bool,
    pub padded: bool,
    /// Whether the padding must not connect any new pair of stages. A merge considers which stages
    /// are reachable, even through transitions that never fire.
    pub keeps_routes: bool,
}

struct Generator<'a> {
    random: &'a mut Random,
    allowed: AllowedFeatures,
    stages: usize,
    emails: usize,
}

impl Journey {
    pub fn random(random: &mut Random, allowed: AllowedFeatures) -> Journey {
        let stages = 2 + random.below(5);
        let mut generator = Generator { random, allowed, stages, emails: 0 };
        let stages: Vec<Stage> = (0..stages).map(|n| generator.stage(n)).collect();
        let mut extras = Vec::new();
        if allowed.endings && random.one_in(3) {
            let on_customer = allowed.customer && random.one_in(2);
            let rule = if on_customer {
                "when: customer.plan == 'gone'"
            } else {
                "on: x.o.d, where: signal.data.n == 0"
            };
            extras.push(format!("exit: [{{ {rule}, outcome: left }}]"));
        }
        if allowed.endings && allowed.timers && allowed.patterns && random.one_in(5) {
            extras.push("deadline: { after: 90h }".to_owned());
        }
        let goal = (stages.len() - 1, random.pick(&["", ", within: 30h"]));
        Journey {
            reentry: random.pick(&["never", "after_exit", "after_exit"]),
            goal: random.one_in(2).then_some(goal),
            shortcut: false,
            names: Vec::new(),
            stages,
            extras,
        }
    }

    pub fn has_split(&self) -> bool {
        self.stages.iter().any(|stage| stage.split.is_some())
    }

    pub fn text(&self, disguise: CosmeticEdits) -> String {
        let mut text = format!(
            "journey: j\nentry: [{{ on: {START} }}]\nreentry: {{ mode: {} }}\nvariables: {{ n: {{ from: signal.data.v }} }}\n",
            self.reentry
        );
        text.extend(self.extras.iter().map(|extra| format!("{extra}\n")));
        if let Some((stage, within)) = self.goal {
            let _ = writeln!(text, "goal: {{ stage: {}{within} }}", disguise.name(stage));
        }
        text.push_str("stages:\n");
        for (number, stage) in self.stages.iter().enumerate() {
            let _ = writeln!(text, "  - stage: {}", disguise.name(number));
            text.extend(
                self.keys(number, stage, disguise).iter().map(|key| format!("    {key}\n")),
            );
        }
        rename(&text, &self.names)
    }

    fn keys(&self, number: usize, stage: &Stage, disguise: CosmeticEdits) -> Vec<String> {
        let mut keys = stage.extras.clone();
        if let Some(outcome) = stage.end {
            keys.push(format!("end: {outcome}"));
        } else if let Some(targets) = stage.split {
            let [a, b] = targets.map(|to| disguise.name(to));
            keys.push(format!("split: {{ name: e{number}, groups: [{{ group: a, share: 50, to: {a} }}, {{ group: b, share: 50, to: {b} }}] }}"));
        } else {
            let mut repeats = Vec::new();
            let mut ways = Vec::new();
            if disguise.padded {
                let to = if disguise.keeps_routes { number } else { 0 };
                let target = disguise.name(to);
                repeats
                    .push("{ every: 17h, when: x.o.never == 1, do: [{ log: never }] }".to_owned());
                // A repeat's pending message survives a move only if timers are the only way to the
                // next stage. Adding a signal transition to that stage would therefore change the
                // behaviour.
                let is_timed = |way: &TransitionSpec| {
                    let timers = ["after", "absent", "idle"];
                    (way.keys.iter()).any(|key| timers.iter().any(|timer| key.starts_with(timer)))
                };
                let mut there = stage.ways.iter().filter(|way| way.to == Some(to));
                if stage.repeat.is_none() || !there.any(is_timed) {
                    ways.push(format!("{{ to: {target}, on: x.o.never }}"));
                    ways.push(format!("{{ to: {target}, all: [x.o.a, x.o.never] }}"));
                }
            }

            if self.shortcut {
                ways.push(format!(
                    "{{ to: {}, on: {PAID} }}",
                    disguise.name(self.stages.len() - 1)
                ));
            }
            repeats.extend(stage.repeat.clone());
            ways.extend(stage.ways.iter().map(|way| way.text(disguise)));
            keys.extend((!repeats.is_empty()).then(|| format!("repeat: [{}]", repeats.join(", "))));
            keys.extend((!ways.is_empty()).then(|| "transitions:".to_owned()));
            keys.extend(ways.iter().map(|way| format!("  - {way}")));
        }
        keys
    }
}

impl CosmeticEdits {
    pub fn name(self, stage: usize) -> String {
        format!("{}{stage}", if self.renamed { 'r' } else { 's' })
    }
}

/// Replaces `s0`, `s1` and so on, which occur only as the names of stages.
pub fn rename(text: &str, names: &[&str]) -> String {
    names.iter().enumerate().fold(text.to_owned(), |text, (number, name)| {
        text.replace(&CosmeticEdits::default().name(number), name)
    })
}

impl TransitionSpec {
    fn text(&self, disguise: CosmeticEdits) -> String {
        let mut keys = Vec::from_iter(self.to.map(|to| format!("to: {}", disguise.name(to))));
        if let Some((key, mut kinds)) = self.list.clone() {
            if disguise.reordered && key == "all" {
                kinds.rotate_left(1);
            }
            keys.push(format!("{key}: [{}]", kinds.join(", ")));
        }
        keys.extend(self.keys.iter().cloned());
        format!("{{ {} }}", keys.join(", "))
    }
}

/// The entries of an `all` or `sequence`.
pub fn random_list(random: &mut Random) -> Vec<&'static str> {
    let count = 2 + random.below(2);
    let mut kinds = random.pick_distinct(&KINDS, count);
    if random.one_in(5) {
        kinds.push(random.pick(&[
            "{ on: x.o.a, where: signal.data.n > 0 }",
            "{ on: x.o.b, where: signal.data.n < 2 }",
        ]));
    }
    kinds
}

impl Generator<'_> {
    fn stage(&mut self, number: usize) -> Stage {
        let AllowedFeatures { timers, patterns, state, splits, endings, .. } = self.allowed;
        let mut stage = Stage::default();
        let later = self.stages - number - 1;
        if splits && later > 0 && self.random.one_in(5) {
            stage.split = Some([(); 2].map(|()| number + 1 + self.random.below(later)));
            return stage;
        }

        let mut enter: Vec<String> = (0..self.random.below(3)).map(|_| self.email("")).collect();
        if endings && number > 0 && self.random.one_in(if later == 0 { 1 } else { 6 }) {
            stage.end = Some(self.random.pick(&["converted", "lost"]));
        } else {
            if state && self.random.one_in(2) {
                let cancel = self.random.pick(&["", "", ", cancel_on_leave: true"]);
                enter.push(format!(
                    "{{ task: {{ to: staff, title: Check, await: check{cancel} }} }}"
                ));
            }
            if timers && patterns && self.random.one_in(4) {
                let every = self.random.pick(&[3, 7]);
                let email = self.email(" {{ round }}");
                stage.repeat = Some(format!("{{ every: {every}h, at_most: 4, do: [{email}] }}"));
            }
            stage.ways =
                (0..1 + self.random.below(3)).map(|_| self.random_transition(number)).collect();
        }
        stage.extras.extend((!enter.is_empty()).then(|| format!("enter: [{}]", enter.join(", "))));
        stage
    }

    /// An email with a subject that no other action has.
    fn email(&mut self, round: &str) -> String {
        self.emails += 1;
        let option =
            self.random.pick(&["", "", "", "", ", required: true", ", only_in_stage: true"]);
        format!(
            "{{ email: {{ to: ann@example.org, internal: false, subject: 'm{}{round}', text: x{option} }} }}",
            self.emails
        )
    }

    fn random_transition(&mut self, from: usize) -> TransitionSpec {
        let AllowedFeatures { timers, patterns, .. } = self.allowed;

        let (kind, other) = match self.random.pick_distinct(&KINDS, 2)[..] {
            [kind, other] => (kind, other),
            _ => unreachable!("two types were chosen"),
        };
        let hours = self.random.pick(&[2, 5, 11, 26]);
        let mut way = TransitionSpec {
            to: Some(self.random.below(self.stages)),
            list: None,
            keys: Vec::new(),
        };
        let mut has_signal = true;
        match self.random.below(10) {
            0 | 1 if patterns => way.list = Some(("all", random_list(self.random))),
            2 => way.list = Some(("sequence", random_list(self.random))),
            3 if timers => {
                way.keys.push(format!("after: {hours}h"));
                has_signal = false;
            }
            4 if timers && patterns => {
                way.keys.push(format!("absent: {kind}, within: {hours}h"));
                way.keys.extend(self.random.one_in(2).then(|| format!("after: {other}")));
            }
            9 if timers && patterns => way.keys.push(if self.random.one_in(2) {
                format!("idle: {kind}, for: {hours}h")
            } else {
                format!("idle: [{kind}, {other}], for: {hours}h")
            }),
            // Conditions lead only to later stages, so that they cannot form a loop that never
            // waits.
            5 | 6 if from + 1 < self.stages && !self.conditions().is_empty() => {
                way.to = Some(from + 1 + self.random.below(self.stages - from - 1));
                way.keys.push(self.random.pick(&self.conditions()).to_owned());
                return way;
            }
            _ => way.keys.push(format!("on: {kind}")),
        }

        if way.list.is_some() && timers && self.random.one_in(4) {
            way.keys.push("within: 40h".to_owned());
        }
        if has_signal && self.random.one_in(4) {
            way.keys.push("where: signal.data.n > 0".to_owned());
        }
        if !self.conditions().is_empty() && self.random.one_in(5) {
            way.keys.push(self.random.pick(&self.conditions()).to_owned());
        }

        if self.random.one_in(5) {
            way.to = None;
        }
        if way.to.is_none() || self.random.one_in(4) {
            way.keys.push(format!("do: [{}]", self.email("")));
        }
        way
    }

    fn conditions(&self) -> Vec<&'static str> {
        let state = [
            "when: x.o.n == 2",
            "when: vars.n == 1",
            "when: action.check.result == 'yes'",
            "when: action.check.status == 'done'",
        ];
        let customer = ["when: customer.plan == 'pro'", "when: customer.plan == 'free'"];
        state
            .into_iter()
            .filter(|_| self.allowed.state)
            .chain(customer.into_iter().filter(|_| self.allowed.customer))
            .collect()
    }
}
