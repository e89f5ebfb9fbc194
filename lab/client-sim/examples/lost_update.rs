//! The simulator finds a lost update that `endorse` has let through, and passes the correct program.
//!
//! ```text
//! cargo run -p quorate-client-sim --example lost_update
//! ```

use quorate_client::typed::{Eventual, Replicated, Strong, WriteFault};
use quorate_client_sim::{Cluster, Outcome, search};

/// Wrong: the member that answers may lack the last deposit. Without `endorse`, this does not compile.
pub async fn deposit_after_stale_read(balance: &Replicated<u32>) -> Result<(), WriteFault> {
    let old = balance.get_at::<Eventual>().await.map_err(WriteFault::NotApplied)?;
    balance.set_from(old.map(|old| old.unwrap_or(0) + 1).endorse()).await
}

pub async fn deposit(balance: &Replicated<u32>) -> Result<(), WriteFault> {
    balance.update(|old| old.unwrap_or(0) + 1).await.map(drop)
}

/// One client makes 20 deposits, one after the other. The balance must have every acknowledged one, and none twice.
pub async fn check(
    cluster: Cluster,
    deposit: impl AsyncFn(&Replicated<u32>) -> Result<(), WriteFault>,
) -> Outcome<()> {
    let balance = cluster.client().open::<Strong>("default").await?.replicated("balance");
    let (mut applied, mut unknown) = (0, 0);
    for _ in 0..20 {
        match deposit(&balance).await {
            Ok(()) | Err(WriteFault::Applied(_)) => applied += 1,
            Err(WriteFault::Unknown(_)) => unknown += 1,
            Err(WriteFault::NotApplied(_)) => {}
        }
    }
    cluster.end_faults();
    let found = balance.get().await?.into_value().unwrap_or(0);
    if !(applied..=applied + unknown).contains(&found) {
        return Err(
            format!("{applied} deposits were acknowledged, and the balance is {found}").into()
        );
    }
    Ok(())
}

pub fn main() {
    let wrong = search(0..20, async |cluster| check(cluster, deposit_after_stale_read).await);
    let wrong = wrong.expect("a seed loses an update");
    wrong.trace.iter().for_each(|line| println!("{line}"));
    println!("With endorse, seed {} fails: {}", wrong.seed, wrong.result.unwrap_err());

    let failed = search(0..20, async |cluster| check(cluster, deposit).await);
    assert!(failed.is_none(), "{failed:#?}");
    println!("With update, 20 seeds pass.");
}
