//! Generates the gRPC stubs. It uses protox, so protoc need not be installed.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed=proto/raftkv.proto");
    let files = protox::compile(["proto/raftkv.proto"], ["proto"])?;
    tonic_prost_build::configure().compile_fds(files)?;
    Ok(())
}
