//! Prints the JSON Schema of a test file: `cargo run --example test_schema`.

#![allow(clippy::print_stdout)] // the schema is the program's output

fn main() {
    print!("{}", sojourn_journey::testing::testfile::schema_text());
}
