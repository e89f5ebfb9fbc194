//! Service discovery on real processes.

use crate::support::*;
use quorate_client::etcd::rpcs::Rpc;
use quorate_client::native::discovery_client::DiscoveryClient;
use quorate_client::native::*;

/// Makes one call of the service, for the table of rights.
pub async fn call(client: &Client, rpc: Rpc) -> Result<(), tonic::Status> {
    let mut api = DiscoveryClient::new(client.channel());
    let (service, id) = ("web".to_owned(), "web".to_owned());
    let query = DiscoveryResolveRequest { service: service.clone(), ..Default::default() };
    match rpc {
        Rpc::DiscoveryRegister => {
            api.register(DiscoveryRegisterRequest { service, ..Default::default() }).await.map(drop)
        }
        Rpc::DiscoveryDeregister => {
            api.deregister(DiscoveryDeregisterRequest { id, ..Default::default() }).await.map(drop)
        }
        Rpc::DiscoveryUpdateCheck => {
            let request = DiscoveryUpdateCheckRequest { id, ..Default::default() };
            api.update_check(request).await.map(drop)
        }
        Rpc::DiscoveryList => api.list(DiscoveryListRequest::default()).await.map(drop),
        Rpc::DiscoveryResolve => api.resolve(query).await.map(drop),
        _ => api.watch(DiscoveryWatchRequest { query: Some(query) }).await.map(drop),
    }
}
