//! Access to saved templates, layouts and pictures, which the engine keeps in its catalog.

use sojourn_proto::saved_text::SavedText;
use std::sync::Arc;

/// A snapshot of the saved texts of one kind, by workspace and name.
pub trait TextStore: Send + Sync {
    fn get(&self, workspace: &str, name: &str) -> Option<&Arc<SavedText>>;

    /// A workspace's texts, sorted by name.
    fn in_workspace<'a>(&'a self, workspace: &'a str) -> Texts<'a>;
}

/// An iterator over saved texts.
pub type Texts<'a> = Box<dyn Iterator<Item = &'a Arc<SavedText>> + Send + 'a>;

/// A store with at most one text.
impl TextStore for Option<Arc<SavedText>> {
    fn get(&self, workspace: &str, name: &str) -> Option<&Arc<SavedText>> {
        self.as_ref().filter(|text| text.workspace == workspace && text.name == name)
    }

    fn in_workspace<'a>(&'a self, workspace: &'a str) -> Texts<'a> {
        Box::new(self.iter().filter(move |text| text.workspace == workspace))
    }
}

pub(crate) fn empty_store() -> Arc<dyn TextStore> {
    Arc::new(None::<Arc<SavedText>>)
}
