//! The versions of etcd that this member names.

/// The release of etcd whose API this server has; clients compare it.
pub const ETCD_VERSION: &str = "3.7.0";

/// The version of the cluster: the first two numbers of etcd's release.
pub fn cluster_version() -> &'static str {
    ETCD_VERSION.rsplit_once('.').map_or(ETCD_VERSION, |(version, _)| version)
}
