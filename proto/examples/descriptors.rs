//! Prints the compiled schemas: `cargo run --example descriptors`.

use std::io::Write as _;

fn main() -> std::io::Result<()> {
    std::io::stdout().write_all(sojourn_proto::DESCRIPTORS)
}
