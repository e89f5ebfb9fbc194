//! The fields that any version of Consul has in the bodies of requests. Consul refuses all others, because a misspelt `Check` would leave
//! a service without its check. It makes two exceptions, which are here too: a session, and the `Definition` of a check in the catalogue.

/// The fields of one kind of object.
pub(crate) struct Shape {
    /// The object, for a message.
    pub what: &'static str,
    /// The fields whose content is not checked, with spaces between them.
    pub names: &'static str,
    /// The fields with an object, or with several.
    pub inner: &'static [(&'static str, &'static Shape)],
}

const fn flat(what: &'static str, names: &'static str) -> Shape {
    Shape { what, names, inner: &[] }
}

const LOCALITY: Shape = flat("Locality", "Region Zone");
const WEIGHTS: Shape = flat("Weights", "Passing Warning");
const ADDRESS: Shape = flat("a tagged address", "Address Port");
const PORT: Shape = flat("a port", "Name Port Default");
const CONNECT: Shape = flat("Connect", "Native SidecarService Proxy PeerMeta");

const UPSTREAM: Shape = flat(
    "an upstream",
    "DestinationType DestinationPartition DestinationNamespace DestinationPeer DestinationName DestinationPort Datacenter \
     LocalBindAddress LocalBindPort LocalBindSocketPath LocalBindSocketMode Config MeshGateway CentrallyConfigured IngressHosts",
);

const PROXY: Shape = Shape {
    what: "Proxy",
    names: "DestinationServiceName DestinationServiceID LocalServiceAddress LocalServicePort LocalServicePorts LocalServiceSocketPath \
        Mode TransparentProxy MutualTLSMode Config MeshGateway Expose AccessLogs EnvoyExtensions",
    inner: &[("Upstreams", &UPSTREAM)],
};

pub(crate) const AGENT_CHECK: Shape = flat(
    "the check",
    "ID CheckID Name Notes ServiceID Status Token HTTP Method Header Body DisableRedirects TCP TCPUseTLS GRPC GRPCUseTLS TTL Args \
     ScriptArgs Script Shell DockerContainerID UDP H2PING H2PingUseTLS OSService AliasNode AliasService TLSServerName TLSSkipVerify \
     Interval Timeout SuccessBeforePassing FailuresBeforeWarning FailuresBeforeCritical DeregisterCriticalServiceAfter OutputMaxSize \
     ProxyHTTP ProxyGRPC Namespace Partition",
);

pub(crate) const AGENT_SERVICE: Shape = Shape {
    what: "the service",
    names: "ID Name Kind Tags Address Port SocketPath Meta EnableTagOverride Token ProxyDestination AI Namespace Partition",
    inner: &[
        ("Check", &AGENT_CHECK),
        ("Checks", &AGENT_CHECK),
        ("Weights", &WEIGHTS),
        ("TaggedAddresses", &ADDRESS),
        ("Ports", &PORT),
        ("Locality", &LOCALITY),
        ("Proxy", &PROXY),
        ("Connect", &CONNECT),
    ],
};

pub(crate) const HEARTBEAT: Shape = flat("the update", "Status Output");

const STORED_CHECK: Shape = flat(
    "the check",
    "Node CheckID Name Status Notes Output ServiceID ServiceName ServiceTags Type Definition Interval Timeout TTL ExposedPort \
     PeerName Namespace Partition CreateIndex ModifyIndex",
);

const STORED_SERVICE: Shape = Shape {
    what: "the service",
    names: "ID Service Kind Tags Address Port SocketPath Meta EnableTagOverride ProxyDestination AI ContentHash Datacenter PeerName \
        Namespace Partition CreateIndex ModifyIndex",
    // A service of the catalogue has no checks inside.
    inner: AGENT_SERVICE.inner.split_at(2).1,
};

pub(crate) const REGISTRATION: Shape = Shape {
    what: "the registration",
    names: "ID Node Address TaggedAddresses NodeMeta SkipNodeUpdate Datacenter Token WriteRequest PeerName Namespace Partition \
        CreateIndex ModifyIndex",
    inner: &[
        ("Service", &STORED_SERVICE),
        ("Check", &STORED_CHECK),
        ("Checks", &STORED_CHECK),
        ("Locality", &LOCALITY),
    ],
};

pub(crate) const DEREGISTRATION: Shape = flat(
    "the deregistration",
    "Node ServiceID CheckID Address Datacenter Token WriteRequest PeerName Namespace Partition",
);

const NODE: Shape = Shape {
    what: "the node",
    names: "ID Node Address TaggedAddresses Meta Datacenter PeerName Partition CreateIndex ModifyIndex",
    inner: &[("Locality", &LOCALITY)],
};

/// Programs send an entry back as they have read it.
const KV: Shape = flat(
    "KV",
    "Verb Key Value Flags Index Session Namespace Partition LockIndex CreateIndex ModifyIndex",
);

pub(crate) const OPERATION: Shape = Shape {
    what: "an operation",
    names: "",
    inner: &[
        ("KV", &KV),
        ("Node", &Shape { what: "Node", names: "Verb", inner: &[("Node", &NODE)] }),
        (
            "Service",
            &Shape { what: "Service", names: "Verb Node", inner: &[("Service", &STORED_SERVICE)] },
        ),
        ("Check", &Shape { what: "Check", names: "Verb", inner: &[("Check", &STORED_CHECK)] }),
    ],
};
