//! Reports all of a file's problems at once, so that the user can fix them in one attempt.

#[derive(Debug, Default)]
pub(crate) struct Problems(Vec<String>);

impl Problems {
    pub fn add(&mut self, problem: impl Into<String>) {
        let problem = problem.into();
        if !self.0.contains(&problem) {
            self.0.push(problem);
        }
    }

    /// The value of a step, unless it has failed.
    pub fn check<T>(&mut self, result: Result<T, String>) -> Option<T> {
        result.map_err(|problem| self.add(problem)).ok()
    }

    /// Fails with every problem, numbered if there are several.
    pub fn finish(self) -> Result<(), String> {
        match self.0.as_slice() {
            [] => Ok(()),
            [only] => Err(only.clone()),
            all => {
                let numbered = (1..).zip(all).map(|(number, text)| format!("({number}) {text}"));
                let list = Vec::from_iter(numbered).join(". ");
                Err(format!("there are {} problems: {list}", all.len()))
            }
        }
    }
}
