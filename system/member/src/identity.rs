//! The user that a client certificate names.

/// The common name of a client certificate, as the user that makes the call.
///
/// It is in the extensions of a gRPC request if the member runs with `--client-cert-auth` and has verified the
/// certificate of the connection. With `--trusted-ca-file` alone the member verifies certificates too, but they name no
/// user, as in etcd. Calls of the JSON API never have it: otherwise all clients of a proxy in front of the JSON API
/// would act as the proxy's user (CVE-2018-16886).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PeerIdentity {
    /// The subject's common name. Never empty.
    pub common_name: String,
}
