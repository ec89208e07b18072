//! The files of the web console, made by the build script of this crate. Knows no server.

/// One file.
#[derive(Clone, Copy, Debug)]
pub struct File {
    /// Its path: `/index.html`, `/assets/index-C3rIWuPj.js`.
    pub path: &'static str,
    /// What it is, as in the header `content-type`.
    pub kind: &'static str,
    /// Its content, compressed with gzip.
    pub gzip: &'static [u8],
}

impl File {
    /// Whether its name changes with its content, so that browsers may keep it forever.
    pub fn is_hashed(&self) -> bool {
        self.path.starts_with("/assets/")
    }
}

include!(concat!(env!("OUT_DIR"), "/files.rs"));

/// The file of a path; none where there is none, or where this program was built without the
/// console.
pub fn file(path: &str) -> Option<&'static File> {
    FILES.iter().find(|file| file.path == path)
}

/// Why this program has no console; `None` if it has one.
pub fn missing() -> Option<&'static str> {
    MISSING
}

#[cfg(test)]
#[allow(dead_code, clippy::print_stdout)]
#[path = "build.rs"]
mod build;

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    #[test]
    fn either_there_is_a_page_or_a_reason() {
        match missing() {
            None => assert!(file("/index.html").is_some_and(|f| f.kind.starts_with("text/html"))),
            Some(why) => assert!(!why.is_empty() && FILES.is_empty()),
        }
        assert!(file("/nowhere").is_none());
    }

    #[test]
    fn it_can_be_left_out_but_not_where_it_is_required() {
        let out = Path::new(env!("OUT_DIR"));
        let off = build::code("off", Path::new(env!("CARGO_MANIFEST_DIR")), out);
        assert!(
            off.contains("&[\n]")
                && off.contains("Some(\"it was built with SOJOURN_CONSOLE=off\")"),
            "{off}"
        );
        // a folder without its sources: as without Node, there is a reason
        let nothing = out.join("nothing");
        let without = build::code("", &nothing, &nothing);
        assert!(without.contains("Some(\"the schemas: "), "{without}");
        let required = std::panic::catch_unwind(|| build::code("require", &nothing, &nothing));
        assert!(required.is_err());
    }
}
