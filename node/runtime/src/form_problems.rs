//! The problems that public forms have recently had on this node. Alerts and a form's warnings both
//! report them.

use parking_lot::Mutex;
use sojourn_journey::customers::form;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// How long a problem is reported after it last occurred.
const PROBLEM_REPORTING_PERIOD: Duration = Duration::from_secs(3_600);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FormProblem {
    /// Visitors were refused because of the form's `per_day`.
    DailyLimit,
    /// Unusually many submissions arrived within an hour.
    Flood,
    /// Visitors were refused because they all seem to have a proxy's address.
    UntrustedProxy,
}

impl FormProblem {
    fn code(self) -> &'static str {
        match self {
            FormProblem::DailyLimit => "limit",
            FormProblem::Flood => "flood",
            FormProblem::UntrustedProxy => "proxy",
        }
    }

    pub fn alert_subject(self, form: &str) -> String {
        format!("{}/{}", form::journey_name(form), self.code())
    }

    /// The problem and the form that an alert is about, if it is about a form.
    pub fn from_alert_subject(subject: &str) -> Option<(FormProblem, &str)> {
        let (form, code) = form::form_of_journey(subject)?.split_once('/')?;
        let all = [FormProblem::DailyLimit, FormProblem::Flood, FormProblem::UntrustedProxy];
        Some((all.into_iter().find(|problem| problem.code() == code)?, form))
    }

    /// The rest of a sentence whose subject is the form.
    pub fn symptom(self) -> &'static str {
        match self {
            FormProblem::DailyLimit => "has reached its daily limit and refused visitors",
            FormProblem::Flood => "has received a flood of submissions",
            FormProblem::UntrustedProxy => "has refused visitors behind an untrusted proxy",
        }
    }

    pub fn remedy(self) -> &'static str {
        match self {
            FormProblem::DailyLimit => "if the submissions are genuine, raise `per_day`",
            FormProblem::Flood => {
                "if they come from bots, turn on `trap`, set `per_day` or renew the form's URL"
            }
            FormProblem::UntrustedProxy => {
                "if the proxy is yours, add it to `listen.trusted_proxies`, or all visitors share one limit"
            }
        }
    }
}

/// A problem of one form.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FormWithProblem {
    pub workspace: String,
    pub form: String,
    pub problem: FormProblem,
}

/// How many submissions each problem has affected, and when it last occurred.
#[derive(Default)]
pub struct RecentFormProblems(Mutex<BTreeMap<FormWithProblem, (u64, Instant)>>);

impl RecentFormProblems {
    /// Counts a submission, and logs the problem if it is new.
    pub fn record(&self, workspace: &str, form: &str, problem: FormProblem) {
        let key =
            FormWithProblem { workspace: workspace.to_owned(), form: form.to_owned(), problem };
        let mut all = self.0.lock();
        let ongoing = all.get(&key).filter(|(_, at)| at.elapsed() < PROBLEM_REPORTING_PERIOD);
        let earlier = ongoing.map_or(0, |(count, _)| *count);
        all.insert(key, (earlier + 1, Instant::now()));
        drop(all);

        if earlier == 0 {
            tracing::warn!(workspace, form, "a form {}; {}", problem.symptom(), problem.remedy());
        }
    }

    /// The current problems, each with its number of submissions.
    pub fn current(&self) -> Vec<(FormWithProblem, u64)> {
        let mut all = self.0.lock();
        all.retain(|_, (_, at)| at.elapsed() < PROBLEM_REPORTING_PERIOD);
        all.iter().map(|(affected, (count, _))| (affected.clone(), *count)).collect()
    }
}
