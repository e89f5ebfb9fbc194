//! Changes an order without losing the change of somebody else, in the cluster that `quorate up` starts.

use quorate_client::native::Keys;
use quorate_client::{Client, WriteError};
use std::time::Duration;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let client = Client::with_endpoints(["127.0.0.1:2379", "127.0.0.1:2389", "127.0.0.1:2399"])?;
    let orders = client.data();
    let mut changes = orders.watch(Keys::prefix("order/"));
    let begins = changes.next().await?;
    println!("watching: {begins:?}");

    // The write is refused if the key has got another version since it was read.
    let version = orders.get("order/7").await?.value.map_or(String::new(), |item| item.version);
    match orders.put_if("order/7", "paid", &version).await {
        Ok(version) => println!("version {version}: {:?}", changes.next().await?.changes),
        Err(error) if error.is_conflict() => println!("somebody was faster: {error}"),
        Err(WriteError::NotApplied(error)) => println!("nothing has changed: {error}"),
        Err(WriteError::Unknown(error)) => println!("it may still be applied: {error}"),
    }

    // Any member answers from its own state, unless that can be older than a second.
    let local = orders.local(Some(Duration::from_secs(1)));
    let read = local.get("order/7").await?;
    println!("{:?} is at most {:?} ms old", read.value, read.served.staleness_ms);
    Ok(())
}
