//! Generates the committed Rust code from the `.proto` files.
//!
//! The generated code is part of the repository. So a build needs neither `protoc` nor a build script, changes of the
//! protocol are visible in reviews, and a test regenerates everything and compares it with the committed files.
//!
//! `protox` (a protobuf compiler in Rust) parses the files, `prost` generates the messages and `tonic` the clients and
//! servers. Three choices matter at run time. Every `bytes` field becomes `bytes::Bytes`, so that decoding a request
//! shares the received buffer and copies no keys or values. The codec is `quorate_wire::codec::EtcdCodec`, which sizes
//! its buffers to the message. The descriptor set is written beside the code, without comments, for server reflection.

use std::collections::BTreeMap;
use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};

use prost::Message as _;

/// The compiled `.proto` files, relative to the proto directory. Their imports are included.
const ROOTS: [&str; 25] = [
    "mvccpb/kv.proto",
    "authpb/auth.proto",
    "etcdserverpb/kv.proto",
    "etcdserverpb/watch.proto",
    "etcdserverpb/lease.proto",
    "etcdserverpb/cluster.proto",
    "etcdserverpb/maintenance.proto",
    "etcdserverpb/auth.proto",
    "v3lockpb/v3lock.proto",
    "v3electionpb/v3election.proto",
    "quorate/v1/data.proto",
    "quorate/v1/guard.proto",
    "quorate/v1/keyspace.proto",
    "quorate/v1/placement.proto",
    "quorate/v1/gossip.proto",
    "quorate/v1/ids.proto",
    "quorate/v1/laboratory.proto",
    "quorate/v1/backup.proto",
    "quorate/v1/cut.proto",
    "quorate/v1/monitor.proto",
    "quorate/v1/redis.proto",
    "quorate/v1/streams.proto",
    "quorate/v1/config.proto",
    "quorate/v1/discovery.proto",
    "quorate/v1/ledger.proto",
];

/// So many of [`ROOTS`] have their calls in the closed enum `rpcs::Rpc`. New files come after them.
const CLOSED_ROOTS: usize = 24;

/// Values that came after the release of their enums. The enums are closed in Rust, so only the descriptors have them.
const LATER_VALUES: [&str; 1] = ["KEYSPACE_KIND_LEDGER"];

/// The options of `xtask codegen`.
#[derive(clap::Args)]
pub struct Arguments {
    /// Compare with the committed files instead of writing them.
    #[arg(long)]
    check: bool,
}

/// Generates the files and writes them, or compares them with the committed ones. An error names the file.
pub fn run(arguments: &Arguments) -> Result<(), Box<dyn Error>> {
    let directory = wire_directory().join("src/gen");
    let generated = generate()?;
    if arguments.check {
        return compare(&directory, &generated);
    }
    fs::create_dir_all(&directory)?;
    for (name, content) in &generated {
        fs::write(directory.join(name), content)?;
    }
    println!("wrote {} files to system/wire/src/gen", generated.len());
    Ok(())
}

/// The crate that contains the generated code.
fn wire_directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../system/wire")
}

/// The `.proto` files, with their comments.
pub fn descriptors() -> Result<prost_types::FileDescriptorSet, Box<dyn Error>> {
    let protos = wire_directory().join("proto");
    let mut compiler = protox::Compiler::new([&protos])?;
    compiler.include_imports(true).include_source_info(true);
    compiler.open_files(ROOTS.iter().map(|root| protos.join(root)))?;
    Ok(compiler.file_descriptor_set())
}

/// All generated files by name, in memory.
fn generate() -> Result<BTreeMap<String, Vec<u8>>, Box<dyn Error>> {
    let descriptors = descriptors()?;
    let output = tempfile::tempdir()?;
    let mut closed = descriptors.clone();
    for released in closed.file.iter_mut().flat_map(|file| &mut file.enum_type) {
        released.value.retain(|value| !LATER_VALUES.contains(&value.name()));
    }
    let mut config = prost_build::Config::new();
    config.out_dir(output.path());
    tonic_prost_build::configure()
        .bytes(".")
        .codec_path("crate::codec::EtcdCodec")
        .out_dir(output.path())
        .emit_rerun_if_changed(false)
        .compile_fds_with_config(closed, config)?;

    let mut files = BTreeMap::new();
    for entry in fs::read_dir(output.path())? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        files.insert(name, fs::read(entry.path())?);
    }
    files.insert("rpcs.rs".to_owned(), rpcs(&descriptors, false).into_bytes());
    files.insert("calls.rs".to_owned(), rpcs(&descriptors, true).into_bytes());
    let mut plain = descriptors;
    plain.file.iter_mut().for_each(|file| file.source_code_info = None);
    files.insert("descriptor.bin".to_owned(), plain.encode_to_vec());
    Ok(files)
}

/// An enum of calls: the open one with all of them, or the closed one that was released.
fn rpcs(descriptors: &prost_types::FileDescriptorSet, is_open: bool) -> String {
    let mut rows = Vec::new();
    for root in if is_open { &ROOTS[..] } else { &ROOTS[..CLOSED_ROOTS] } {
        let file = descriptors.file.iter().find(|file| file.name() == *root);
        let file = file.expect("every root was compiled");
        for service in &file.service {
            let prefix = if service.name() == "KV" { "Kv" } else { service.name() };
            for method in &service.method {
                let path = format!("/{}.{}/{}", file.package(), service.name(), method.name());
                rows.push((format!("{prefix}{}", method.name()), path));
            }
        }
    }
    let list = |row: &dyn Fn(&str, &str) -> String| -> String {
        rows.iter().map(|(name, path)| row(name, path)).collect()
    };
    let variants = list(&|name, path| format!("    /// `{path}`\n    {name},\n"));
    let all = list(&|name, _| format!("        Rpc::{name},\n"));
    let of_path = list(&|name, path| format!("            \"{path}\" => Some(Rpc::{name}),\n"));
    let paths = list(&|name, path| format!("            Rpc::{name} => \"{path}\",\n"));
    let (open, list) = match is_open {
        true => ("#[non_exhaustive]\n", "&[Rpc] = &".to_owned()),
        false => ("", format!("[Rpc; {}] = ", rows.len())),
    };
    format!(
        "/// A call of the API.\n#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]\n{open}pub enum Rpc {{\n\
         {variants}}}\n\nimpl Rpc {{\n    /// All of them, in the order of their files.\n    pub const ALL: {list}\
         [\n{all}    ];\n\n    /// The call under a path.\n    pub fn of_path(path: &str) -> Option<Rpc> {{\n        \
         match path {{\n{of_path}            _ => None,\n        }}\n    }}\n\n    /// Its path.\n    pub fn path(self) -> \
         &'static str {{\n        match self {{\n{paths}        }}\n    }}\n}}\n"
    )
}

/// Fails for the first file that is missing, not generated, or different from its generated content.
fn compare(directory: &Path, generated: &BTreeMap<String, Vec<u8>>) -> Result<(), Box<dyn Error>> {
    let way_out = "run `cargo xtask codegen` and commit the result";
    for (name, content) in generated {
        let committed = fs::read(directory.join(name))
            .map_err(|error| format!("system/wire/src/gen/{name}: {error}; {way_out}"))?;
        if committed != *content {
            return Err(format!("system/wire/src/gen/{name} is out of date; {way_out}").into());
        }
    }
    for entry in fs::read_dir(directory)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if !generated.contains_key(&name) {
            return Err(format!("system/wire/src/gen/{name} is not generated; delete it").into());
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn committed_code_is_what_the_proto_files_say() {
        run(&Arguments { check: true }).expect("generated code is current");
    }

    #[test]
    fn a_changed_file_is_noticed() {
        let directory = tempfile::tempdir().expect("temporary directory");
        let generated = BTreeMap::from([("a.rs".to_owned(), b"one".to_vec())]);
        fs::write(directory.path().join("a.rs"), "two").expect("write");
        let error = compare(directory.path(), &generated).expect_err("content differs");
        assert!(error.to_string().contains("a.rs is out of date"), "{error}");
        fs::write(directory.path().join("a.rs"), "one").expect("write");
        compare(directory.path(), &generated).expect("content is equal");
        fs::write(directory.path().join("b.rs"), "").expect("write");
        let error = compare(directory.path(), &generated).expect_err("b.rs is left over");
        assert!(error.to_string().contains("b.rs is not generated"), "{error}");
    }
}
