//! The `sojourn` binary: parses the command line, runs the command and sets the exit code.

mod memory;

use clap::{CommandFactory, FromArgMatches};
use sojourn_cli::Output;
use sojourn_cli::manual::{Manual, PageSource};
use sojourn_node::cli::{AnyCommand, CommandLine, ServerCommand, help, reference};
use sojourn_node_runtime::logging::{self, LogFormat};
use std::process::ExitCode;

fn main() -> ExitCode {
    let mut matches = help::extend(CommandLine::command()).get_matches();
    let sojourn = CommandLine::from_arg_matches_mut(&mut matches)
        .unwrap_or_else(|error| error.format(&mut CommandLine::command()).exit());

    init_logging(&sojourn.command);

    let runtime = match tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .thread_keep_alive(memory::IDLE_THREAD_TIMEOUT)
        .on_thread_park(memory::release_unused)
        .build()
    {
        Ok(runtime) => runtime,
        Err(error) => {
            logging::print_error(&format!("cannot start the async runtime: {error}"));
            return ExitCode::from(70);
        }
    };

    let code = runtime.block_on(async {
        match sojourn.command {
            AnyCommand::Server(command) => ExitCode::from(command.run(&sojourn.global).await as u8),
            AnyCommand::Mcp(args) => {
                sojourn_cli::mcp::run(args, &sojourn.global, embedded_manual()).await.into()
            }
            AnyCommand::Docs(args) => {
                let manual = embedded_manual();
                sojourn_cli::docs::run(&args, &sojourn.global, &manual, &mut Output::standard())
                    .into()
            }
            AnyCommand::Reference => {
                Output::standard().data(reference::markdown(CommandLine::command()).trim_end());
                ExitCode::SUCCESS
            }
            AnyCommand::Client(command) => {
                // Building every command again takes as long as parsing, and only the completions
                // need them.
                let root = match command {
                    sojourn_cli::Command::Completions(_) => CommandLine::command(),
                    _ => clap::Command::default(),
                };
                sojourn_cli::run(command, &sojourn.global, root, &mut Output::standard())
                    .await
                    .into()
            }
        }
    });

    // Don't wait for checkpoints that are still being written: the log has everything.
    runtime.shutdown_background();
    code
}

/// The manual is embedded here, so that editing a page recompiles no library or test.
fn embedded_manual() -> Manual {
    Manual::new(&include!(concat!(env!("OUT_DIR"), "/manual_pages.rs")))
}

fn init_logging(command: &AnyCommand) {
    // openraft logs every failed append, and the node already reports what an operator needs to
    // know. ractor enters two spans for each message, which would cost more than handling the
    // message. `lsm_tree::tree` warns about a cache size that an operator cannot change.
    let default = match command {
        AnyCommand::Server(ServerCommand::Serve(_)) => {
            "info,openraft=off,ractor=warn,raft_engine=warn,sled=warn,fjall=warn,lsm_tree=warn,\
             lsm_tree::tree=error"
        }
        AnyCommand::Server(_) => "warn,sojourn::action=info,openraft=off,lsm_tree::tree=error",
        _ => "error",
    };
    let format = match command {
        AnyCommand::Server(ServerCommand::Serve(args)) => args.log_format,
        _ => LogFormat::Text,
    };
    logging::init(format, default);
}
