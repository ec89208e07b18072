//! Prints the errors and warnings in a file, with their positions.

use crate::Output;
use sojourn_journey::problem::{Problem, Severity};
use sojourn_proto::v1;
use std::path::Path;

/// Prints the problems that the compiler found.
pub(crate) fn tell(path: &Path, problems: &[Problem], output: &mut Output) {
    for problem in problems {
        output.talk(line(path, problem));
    }
}

/// `loan.yaml:12:5: error: stages[2].to: no such stage` and, below it, what to do.
pub(crate) fn line(path: &Path, p: &Problem) -> String {
    let severity = match p.severity {
        Severity::Warning => "warning",
        Severity::Error => "error",
    };
    located(
        &path.display().to_string(),
        p.line,
        p.column,
        severity,
        &p.path,
        &p.message,
        p.help.as_deref(),
    )
}

/// Prints the problems that a server found.
pub(crate) fn tell_wire(file: &str, problems: &[v1::Problem], output: &mut Output) {
    for p in problems {
        let severity = if p.warning { "warning" } else { "error" };
        output.talk(located(
            file,
            p.line,
            p.column,
            severity,
            &p.path,
            &p.message,
            Some(&p.help),
        ));
    }
}

fn located(
    file: &str,
    line: u32,
    column: u32,
    severity: &str,
    path: &str,
    message: &str,
    help: Option<&str>,
) -> String {
    let path = if path.is_empty() {
        String::new()
    } else {
        format!("{path}: ")
    };
    let help = help
        .filter(|h| !h.is_empty())
        .map(|h| format!("\n    help: {h}"))
        .unwrap_or_default();
    // Line 0 stands for the whole file.
    let place = match line {
        0 => file.to_owned(),
        _ => format!("{file}:{line}:{column}"),
    };
    format!("{place}: {severity}: {path}{message}{help}")
}
