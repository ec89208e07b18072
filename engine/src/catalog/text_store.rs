//! Lets email templates read the catalog's saved texts.

use super::SavedTexts;
use sojourn_email::store::{TextStore, Texts};
use sojourn_proto::saved_text::SavedText;
use std::sync::Arc;

impl TextStore for SavedTexts {
    fn get(&self, workspace: &str, name: &str) -> Option<&Arc<SavedText>> {
        SavedTexts::get(self, workspace, name)
    }

    fn in_workspace<'a>(&'a self, workspace: &'a str) -> Texts<'a> {
        Box::new(SavedTexts::in_workspace(self, workspace))
    }
}
