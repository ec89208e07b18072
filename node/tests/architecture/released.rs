//! Everything that programs use of a released version must stay: the API, commands and their flags,
//! and configuration keys. `released/` has a folder for each release, which is never edited.
//! Metrics, `--json` output and stored data are covered by the tests in `compatibility` in
//! `chaos-tests`.

use crate::read;
use clap::CommandFactory;
use prost::Message;
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumDescriptorProto, FileDescriptorSet};
use sojourn_node::cli::CommandLine;
use std::collections::BTreeSet;
use std::path::Path;

/// The version of each release, and the number of RPCs that it serves.
const RELEASES: [(&str, usize); 7] = [
    ("0.1.0", 35),
    ("0.1.0+7", 83),
    ("0.2.0", 198),
    ("0.3.0", 279),
    ("0.4.0", 300),
    ("0.5.0", 314),
    ("0.6.0", 337),
];

#[path = "released/0.2.0/node.rs"]
mod node_modules;

fn read_release_file(release: &str, file: &str) -> String {
    read(&format!("node/tests/architecture/released/{release}/{file}"))
}

fn add_message_lines(lines: &mut BTreeSet<String>, within: &str, message: &DescriptorProto) {
    let name = format!("{within}.{}", message.name());
    for field in &message.field {
        let kind = match field.type_name() {
            "" => {
                let scalar = Type::try_from(field.r#type.unwrap_or_default())
                    .expect("a type that prost knows")
                    .as_str_name();
                scalar.trim_start_matches("TYPE_").to_lowercase()
            }
            named => named.trim_start_matches('.').to_owned(),
        };
        let many = match field.label() {
            Label::Repeated => "repeated ",
            Label::Optional | Label::Required => "",
        };
        let number = field.number();
        let field = field.name();
        lines.insert(format!("message {name} {number} {field} {many}{kind}"));
    }
    for inner in &message.nested_type {
        self::add_message_lines(lines, &name, inner);
    }
    for inner in &message.enum_type {
        add_enum_lines(lines, &name, inner);
    }
}

fn add_enum_lines(lines: &mut BTreeSet<String>, within: &str, e: &EnumDescriptorProto) {
    for value in &e.value {
        let number = value.number();
        let word = value.name();
        lines.insert(format!("enum {within}.{} {number} {word}", e.name()));
    }
}

/// The public API, a line for each field, value and call.
fn public_api_lines() -> BTreeSet<String> {
    let set = FileDescriptorSet::decode(sojourn_proto::DESCRIPTORS).expect("our own schemas");

    let mut lines = BTreeSet::new();
    for file in set.file.iter().filter(|f| f.package() == "sojourn.v1") {
        let package = file.package();
        for m in &file.message_type {
            add_message_lines(&mut lines, package, m);
        }
        for e in &file.enum_type {
            add_enum_lines(&mut lines, package, e);
        }

        for service in &file.service {
            for call in &service.method {
                let stream = |streams| if streams { "stream " } else { "" };
                lines.insert(format!(
                    "rpc {package}.{}.{} {}{} {}{}",
                    service.name(),
                    call.name(),
                    stream(call.client_streaming()),
                    call.input_type().trim_start_matches('.'),
                    stream(call.server_streaming()),
                    call.output_type().trim_start_matches('.')
                ));
            }
        }
    }

    lines
}

#[test]
fn every_released_rpc_and_field_is_still_in_the_api() {
    let now = public_api_lines();
    for (release, rpcs) in RELEASES {
        let then = read_release_file(release, "api.txt");
        let gone: Vec<&str> = then.lines().filter(|line| !now.contains(*line)).collect();
        assert!(gone.is_empty(), "changed or gone since {release}: {gone:#?}");
        let recorded = then.lines().filter(|line| line.starts_with("rpc "));
        assert_eq!(recorded.count(), rpcs, "{release}");
    }
}

#[test]
fn the_released_commands_and_flags_are_still_there() {
    let mut root = CommandLine::command();
    // so that global flags are known to every command
    root.build();

    let mut gone = Vec::new();
    let then = RELEASES.map(|(release, _)| read_release_file(release, "commands.txt")).concat();
    for line in then.lines() {
        let (flags, words): (Vec<&str>, Vec<&str>) =
            line.split(' ').partition(|word| word.starts_with("--"));

        let mut command = &root;
        for word in &words[1..] {
            match command.find_subcommand(word) {
                Some(found) => command = found,
                None => gone.push(format!("{}: there is no `{word}`", words.join(" "))),
            }
        }

        let takes = |flag: &str| {
            command.get_arguments().any(|a| {
                let aliases = a.get_all_aliases().unwrap_or_default();
                a.get_long() == Some(flag) || aliases.contains(&flag)
            })
        };
        for flag in flags.iter().filter(|flag| !takes(&flag[2..])) {
            gone.push(format!("{} {flag}", words.join(" ")));
        }
    }

    assert!(gone.is_empty(), "gone: {gone:#?}");
    assert!(then.lines().count() > 180);
}

/// Adds a line with the flags of a command and of each of its subcommands.
fn add_command_lines(lines: &mut BTreeSet<String>, within: &str, command: &clap::Command) {
    let name = format!("{within}{} ", command.get_name());
    let flags = command
        .get_arguments()
        .filter(|a| !a.is_hide_set())
        .filter_map(|a| a.get_long())
        .filter(|flag| !matches!(*flag, "help" | "version"));
    let flags = BTreeSet::from_iter(flags.map(|flag| format!("--{flag}")));
    lines.insert(format!("{name}{}", Vec::from_iter(flags).join(" ")));
    for inner in command.get_subcommands() {
        if !inner.is_hide_set() && inner.get_name() != "help" {
            add_command_lines(lines, &name, inner);
        }
    }
}

/// With `SOJOURN_KEEP=NAME`, this version's API and commands are saved for later releases.
#[test]
fn the_current_api_and_commands_can_be_recorded_as_a_baseline() {
    let mut root = CommandLine::command();
    root.build();
    let mut lines = BTreeSet::new();
    add_command_lines(&mut lines, "", &root);
    let erase = "sojourn customer erase --";
    assert!(lines.iter().any(|l| l.starts_with(erase) && l.contains(" --yes")));
    if let Ok(name) = std::env::var("SOJOURN_KEEP") {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/architecture/released");
        std::fs::create_dir_all(folder.join(&name)).expect("a folder");
        for (file, lines) in [("api.txt", public_api_lines()), ("commands.txt", lines)] {
            let text = Vec::from_iter(lines).join("\n") + "\n";
            std::fs::write(folder.join(&name).join(file), text).expect("it can be written");
        }
    }
}

#[test]
fn a_released_configuration_is_still_read() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("sojourn.toml");
    for (release, _) in RELEASES {
        std::fs::write(&file, read_release_file(release, "config.toml"))
            .expect("it can be written");
        let config = sojourn_node::config::Config::load(Some(&file), &Default::default())
            .unwrap_or_else(|e| panic!("{release}: {e}"));
        assert_eq!(config.cluster.replace_after_seconds, 300);
    }
}
