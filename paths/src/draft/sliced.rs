//! Generates a journey from signals that are too many for memory.

use super::{DraftError, DraftSource};
use crate::definition::Definition;
use crate::log::Log;
use crate::query::Query;
use crate::report::ReportError;
use crate::report::fold::SliceFoldState;

/// Calls [`super::Draft::new`] or [`super::Nudge::new`], always with the same options.
type DraftGenerator<'a, T> = &'a dyn Fn(DraftSource<'_>) -> Result<T, DraftError>;

/// A draft or nudge that is generated in passes, like [`crate::report::SlicedReports`].
pub struct SlicedDraft {
    definition: Option<Definition>,
    query: Query,
    folds: SliceFoldState,
}

impl SlicedDraft {
    pub fn new(definition: Option<&Definition>, query: &Query) -> SlicedDraft {
        SlicedDraft {
            definition: definition.cloned(),
            query: query.clone(),
            folds: SliceFoldState::default(),
        }
    }

    /// Counts the signals of some customers.
    ///
    /// # Errors
    /// Those of `generate`.
    pub fn add_slice<T>(
        &mut self,
        signals: &Log,
        generate: DraftGenerator<'_, T>,
    ) -> Result<(), DraftError> {
        let paths = DraftSource::new(signals, self.definition.as_ref(), &self.query).to_path_log();
        self.folds.start_slice(&paths);
        self.try_generate(signals, &paths, generate).map(drop)
    }

    /// Ends a pass. Returns the journey, or `None` if it needs another pass.
    ///
    /// # Errors
    /// Those of `generate`.
    pub fn finish_pass<T>(
        &mut self,
        generate: DraftGenerator<'_, T>,
    ) -> Result<Option<T>, DraftError> {
        let empty = self.folds.finish_pass();
        let generated = self.try_generate(&empty, &empty, generate)?;
        Ok(generated.filter(|_| !self.folds.has_unconfirmed_assumptions()))
    }

    fn try_generate<T>(
        &self,
        signals: &Log,
        paths: &Log,
        generate: DraftGenerator<'_, T>,
    ) -> Result<Option<T>, DraftError> {
        let source = DraftSource::new(signals, self.definition.as_ref(), &self.query);
        match generate(DraftSource { paths: Some(paths), folds: Some(&self.folds), ..source }) {
            Err(DraftError::Query(ReportError::NeedsPass)) => Ok(None),
            generated => generated.map(Some),
        }
    }
}
