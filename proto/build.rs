//! Generates the code of every schema under `proto/`, which protox compiles (no `protoc` needed).
use prost::Message as _;
use prost_types::FileDescriptorSet;
use std::path::PathBuf;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let set = schemas()?;
    let out = PathBuf::from(std::env::var("OUT_DIR")?);
    std::fs::write(out.join("descriptors.bin"), set.encode_to_vec())?;
    // The codec looks up the schema of a request by its name.
    let mut config = tonic_prost_build::Config::new();
    config.enable_type_names();
    tonic_prost_build::configure()
        .bytes(".")
        .btree_map(".")
        .codec_path("crate::codec::NamingCodec")
        .compile_fds_with_config(set, config)?;
    Ok(())
}

#[cfg(feature = "schemas")]
fn schemas() -> Result<FileDescriptorSet, Box<dyn std::error::Error>> {
    let root = std::path::Path::new("proto");
    let mut files = Vec::new();
    collect(root, &mut files)?;
    files.sort();
    println!("cargo:rerun-if-changed=proto");
    Ok(protox::compile(&files, [root])?)
}

#[cfg(feature = "schemas")]
fn collect(dir: &std::path::Path, files: &mut Vec<PathBuf>) -> std::io::Result<()> {
    for entry in std::fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() {
            collect(&path, files)?;
        } else if path.extension().is_some_and(|e| e == "proto") {
            files.push(path);
        }
    }
    Ok(())
}

/// As they were compiled when the copy was made.
#[cfg(not(feature = "schemas"))]
fn schemas() -> Result<FileDescriptorSet, Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=descriptors.bin");
    Ok(FileDescriptorSet::decode(
        std::fs::read("descriptors.bin")?.as_slice(),
    )?)
}
