//! Writes the files of a planned journey.

use super::fill::{Values, fill, select_lines, substitute};
use super::sample::Sampler;
use super::text::{numbered_names, with_suffix};
use super::{Error, Plan};
use sojourn_proto::v1;
use std::collections::BTreeMap;

const TEST_START: &str = "  - test: ";
/// Starts a placeholder that stands for a test step's `signal` and `data`.
const SIGNAL_PLACEHOLDER: &str = "signal ";

/// A template or an audience.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Definition {
    pub name: String,
    pub text: String,
}

/// The definitions that a ready journey consists of in one workspace.
#[derive(Clone, Debug)]
pub struct Draft {
    /// The journey's name.
    pub name: String,
    pub text: String,
    /// Empty if no test could be written.
    pub tests: String,
    pub templates: Vec<Definition>,
    pub audience: Option<Definition>,
    /// The tests that are left out, and why.
    pub omitted: Vec<String>,
}

impl Draft {
    /// The definitions as files for `sojourn apply`.
    pub fn files(&self) -> Vec<v1::ReadyFile> {
        let file = |path: String, text: &str| v1::ReadyFile { path, text: text.to_owned() };
        let mut files = vec![file(format!("journeys/{}.yaml", self.name), &self.text)];
        if !self.tests.is_empty() {
            files.push(file(format!("journeys/{}.test.yaml", self.name), &self.tests));
        }
        for Definition { name, text } in &self.templates {
            files.push(file(format!("templates/{name}.mjml"), text));
        }
        if let Some(Definition { name, text }) = &self.audience {
            files.push(file(format!("audiences/{name}.yaml"), text));
        }
        files
    }
}

/// Gives a definition the first name that is free, or that already has its text. An attempt that
/// failed halfway therefore leaves no copies when it is repeated.
fn under_free_name(
    wanted: &str,
    saved: &BTreeMap<String, String>,
    write: impl Fn(&str) -> Result<String, String>,
) -> Result<Definition, Error> {
    for name in numbered_names(wanted) {
        let text = write(&name).map_err(Error::Bug)?;
        if saved.get(&name).is_none_or(|existing| *existing == text) {
            return Ok(Definition { name, text });
        }
    }
    Err(Error::Bug(format!("no name like {wanted} is free")))
}

impl Plan<'_> {
    /// The emails that the journey sends. They can be previewed even if it is unavailable.
    ///
    /// # Errors
    /// [`Error::Bug`].
    pub fn emails(&self) -> Result<Vec<Definition>, Error> {
        Ok(self.emails_by_role()?.into_iter().map(|(_, email)| email).collect())
    }

    fn emails_by_role(&self) -> Result<Vec<(&'static str, Definition)>, Error> {
        let mut values = self.values.clone();
        for (name, text) in self.recipe.shared_blocks {
            let blocks = fill(text, &self.values).map_err(Error::Bug)?;
            if !blocks.is_empty() {
                values.insert((*name).to_owned(), blocks.trim_end().to_owned());
            }
        }

        let journey = select_lines(self.recipe.journey, &values);
        let mut taken = self.workspace.templates.clone();
        let mut emails = Vec::new();
        for &(role, text) in self.recipe.emails {
            if journey.contains(&format!("${{email.{role}}}")) {
                let wanted = with_suffix(&self.journey, role);
                let email = under_free_name(&wanted, &taken, |_| fill(text, &values))?;
                taken.insert(email.name.clone(), email.text.clone());
                emails.push((role, email));
            }
        }
        Ok(emails)
    }

    /// Writes the journey with its tests, emails and audience. This parses expressions, so it blocks.
    ///
    /// # Errors
    /// The journey is unavailable, or a required answer is missing.
    pub fn draft(&self) -> Result<Draft, Error> {
        if !self.is_available() {
            return Err(Error::Unavailable(self.summary.unavailable.clone()));
        }
        if let Some(question) = &self.unanswered {
            let why = format!("“{}” needs an answer", question.title);
            return Err(Error::Answer { question: question.name.clone(), why });
        }

        let mut values = self.values.clone();
        let mut templates = Vec::new();
        for (role, email) in self.emails_by_role()? {
            values.insert(format!("email.{role}"), email.name.clone());
            templates.push(email);
        }
        let audience = self.recipe.audience.map(|one| self.write_audience(one)).transpose()?;
        values.extend(audience.iter().map(|one| ("audience".to_owned(), one.name.clone())));

        let (tests, omitted) = self.write_tests(&values)?;
        Ok(Draft {
            name: self.journey.clone(),
            text: fill(self.recipe.journey, &values).map_err(Error::Bug)?,
            tests,
            templates,
            audience,
            omitted,
        })
    }

    fn write_audience(&self, (usual_name, text): (&str, &str)) -> Result<Definition, Error> {
        under_free_name(usual_name, &self.workspace.audiences, |name| {
            let mut values = self.values.clone();
            values.insert("audience".to_owned(), name.to_owned());
            fill(text, &values)
        })
    }

    /// Returns the test file, and a sentence about each test for which no signal could be made up.
    pub(super) fn write_tests(&self, values: &Values) -> Result<(String, Vec<String>), Error> {
        let mut sampler = Sampler::for_product(values.get("product.name").cloned());
        let mut tests = Vec::new();
        let mut omitted = Vec::new();
        for test in select_lines(self.recipe.tests, values).split(TEST_START).skip(1) {
            let mut lacks_signal = false;
            let written = substitute(test.trim_end(), &mut |name| {
                let Some(request) = name.strip_prefix(SIGNAL_PLACEHOLDER) else {
                    return values.get(name).cloned();
                };
                let (role, wishes) = request.split_once(' ').unwrap_or((request, ""));
                let step = sampler.test_step(self.events.get(role)?, wishes);
                lacks_signal |= step.is_none();
                step
            });

            if lacks_signal {
                let title = test.lines().next().unwrap_or_default();
                omitted.push(format!(
                    "The test “{title}” needs sample data that Sojourn cannot work out from your signals’ meanings."
                ));
            } else {
                tests.push(format!("{TEST_START}{}", written.map_err(Error::Bug)?));
            }
        }

        let file =
            if tests.is_empty() { String::new() } else { format!("tests:\n{}", tests.join("\n")) };
        Ok((file, omitted))
    }
}
