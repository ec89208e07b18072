//! Compiles a journey's `owner`, and addresses emails and tasks to it.

use super::JourneyCompiler;
use crate::customers::contact::reader::names_own_address;
use crate::language::action_kind::Destination;
use crate::language::compiled::Action;
use crate::language::definition::{Location, Prose};
use crate::language::template::Template;

impl JourneyCompiler<'_> {
    /// Compiles `owner`, which is an expression, a fixed address, or a template.
    pub(super) fn compile_owner(&mut self, written: &Prose) -> Option<Template> {
        self.uses.ownership = true;
        let text = written.text.trim();
        let is_address =
            text.contains('@') && !text.contains(['|', '?', '(', '"']) && !text.ends_with('\'');
        let is_text = is_address || text.contains("{{") || text.contains("{%");
        let prose = Prose {
            text: if is_text { text.to_owned() } else { format!("{{{{ {text} }}}}") },
            place: written.place.clone(),
        };
        let owner = self.compile_template(&prose)?;

        if owner.may_print(&names_own_address) {
            self.problems.error_with_help(
                &written.place,
                "the owner cannot be the customer, because email to the owner ignores opt-outs",
                "name a colleague, as in `owner: customer.owner_email`",
            );
        }
        for expression in owner.expressions() {
            let mut paths = expression.builtins().iter();
            let (message, help) = if expression.reads_builtin("signal") {
                (
                    "the owner cannot be read from `signal`, because timers also move customers",
                    "keep the value in a variable, and write `owner: vars.NAME`",
                )
            } else if paths.any(super::texts::is_outline_field) {
                (
                    "the owner cannot depend on this field of `execution`",
                    "use `execution.stage`, `customer` or `vars`",
                )
            } else {
                continue;
            };
            self.problems.error_with_help(&written.place, message, help);
        }

        self.owner = Some(prose);
        Some(owner)
    }

    /// Resolves `to: owner`, which is also the default for a task.
    pub(super) fn address_to_owner(&mut self, action: &mut Action, at: &Location) {
        let is_email = action.kind.has_destination(Destination::Relay);
        let is_task = action.kind.has_destination(Destination::Person);
        let names_owner = action.to.as_ref().map_or(is_task, |to| {
            ["owner", "{{execution.owner}}"].contains(&to.source.replace(' ', "").as_str())
        });
        if !names_owner || !(is_email || is_task) {
            return;
        }
        match self.owner.take() {
            Some(owner) => {
                action.to = self.compile_template(&owner);
                if is_email {
                    action.options.internal.get_or_insert(true);
                }
                self.owner = Some(owner);
            }
            None if is_email => self.problems.warning(
                at,
                "this email is for the owner, but the journey has none",
                "add one, as in `owner: customer.owner_email`",
            ),
            // If the journey has no owner, `owner` is just the name of a task queue.
            None => {}
        }
    }
}
