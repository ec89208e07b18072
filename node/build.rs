//! Links debug builds at a fixed address. An unoptimised, position-independent `sojourn` has about
//! 700,000 relocations, and applying them takes half of a short command's time. The tests run
//! thousands of commands. Release builds keep address randomisation.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let var = |name| std::env::var(name).unwrap_or_default();
    let is_static = var("CARGO_CFG_TARGET_FEATURE").contains("crt-static");
    if var("OPT_LEVEL") == "0" && var("TARGET").ends_with("-linux-gnu") && !is_static {
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
}
