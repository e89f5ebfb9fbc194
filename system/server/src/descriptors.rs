//! The description of all gRPC services of a member. Reading it takes longer than the rest of a start, so a process
//! reads it once.

use prost_reflect::DescriptorPool;
use std::sync::LazyLock;
use tonic::service::Routes;

const SETS: [&[u8]; 2] =
    [quorate_wire::etcd::DESCRIPTOR_SET, tonic_health::pb::FILE_DESCRIPTOR_SET];
const VALID: &str = "the descriptors are part of the program, and every start reads them";

/// All services and messages.
pub static POOL: LazyLock<DescriptorPool> = LazyLock::new(|| {
    let mut pool = DescriptorPool::new();
    SETS.iter().for_each(|set| pool.decode_file_descriptor_set(*set).expect(VALID));
    pool
});

/// Both versions of gRPC's reflection.
pub static REFLECTION: LazyLock<Routes> = LazyLock::new(|| {
    let reflect = || {
        let builder = tonic_reflection::server::Builder::configure();
        SETS.iter().fold(builder, |builder, set| builder.register_encoded_file_descriptor_set(set))
    };
    Routes::new(reflect().build_v1().expect(VALID))
        .add_service(reflect().build_v1alpha().expect(VALID))
});
