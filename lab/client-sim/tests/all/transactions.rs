//! The client's transactions: their rules one by one, a bank under random faults, and contention.

use std::cell::{Cell, RefCell};
use std::error::Error;
use std::time::Duration;

use quorate_base::Dice;
use quorate_client::WriteError;
use quorate_client::native::Keys;
use quorate_client::typed::{Fault, Keyspace, Strong, WriteFault};
use quorate_client_sim::{Cluster, Outcome, Simulation};
use tokio::time::Instant;

use crate::stories::story;

#[test]
fn a_transaction_reads_its_own_writes_and_applies_them_only_after_success() {
    story(async |cluster| {
        let data = cluster.client().data();
        data.put("old", "1").await?;
        for succeeds in [false, true] {
            let ended = data.transaction(async |tx| {
                tx.put("new", "first");
                tx.put("new", "2");
                assert_eq!(tx.get("old").await?.unwrap(), "1");
                tx.delete("old");
                let values = tx.get_many(&["old", "new", "absent", "absent"]).await?;
                assert_eq!(values, [None, Some("2".into()), None, None]);
                if succeeds { Ok(()) } else { Err(Box::<dyn Error>::from("no")) }
            });
            assert_eq!(ended.await.is_ok(), succeeds);
            let items = data.scan(Keys::all()).rest().await?;
            let keys: Vec<_> = items.iter().map(|item| &item.key).collect();
            assert_eq!(keys, [if succeeds { "new" } else { "old" }]);
        }
        let kept = data.transaction(async |tx| Ok::<_, WriteError>(tx)).await.unwrap_err();
        assert!(kept.to_string().contains("must not keep or return"), "{kept}");
        Ok(())
    });
}

#[test]
fn a_closure_never_sees_two_states_and_cannot_ignore_a_failed_read() {
    story(async |cluster| {
        let (data, seen) = (cluster.client().data(), RefCell::new(Vec::new()));
        let refused = data.transaction(async |tx| {
            let first = tx.get("a").await?;
            if first.is_none() {
                data.put("a", "1").await?;
                data.put("b", "1").await?;
            }
            let second = tx.get("b").await.map_err(|error| error.is_conflict());
            seen.borrow_mut().push((first, second));
            Err::<(), Box<dyn Error>>(format!("attempt {}", seen.borrow().len()).into())
        });
        assert_eq!(refused.await.unwrap_err().to_string(), "attempt 2");
        assert_eq!(seen.take(), [(None, Err(true)), (Some("1".into()), Ok(Some("1".into())))]);
        Ok(())
    });
}

#[test]
fn a_commit_is_applied_once_or_ends_with_a_typed_error() {
    story(async |cluster| {
        let bank = cluster.client().open::<Strong>("default").await?;
        let (n, attempts) = (bank.replicated::<u32>("n"), Cell::new(0));
        let add = async |is_overtaken: bool| {
            let sum = bank.transaction(async |tx| {
                attempts.set(attempts.get() + 1);
                let old = tx.get(&n).await?.unwrap_or(0);
                if is_overtaken {
                    n.set(&old).await?;
                }
                tx.set(&n, &(old + 1)).map(|()| old + 1)
            });
            (sum.await, attempts.take())
        };
        cluster.lose_answers_to_writes(2);
        let repeated = add(false).await;
        assert!(matches!(repeated, (Ok(1), 1)), "{repeated:?}");
        cluster.lose_answers_to_writes(usize::MAX);
        let lost = add(false).await;
        assert!(matches!(lost, (Err(WriteFault::Unknown(_)), 1)), "{lost:?}");
        cluster.lose_answers_to_writes(0);
        let late = add(true).await;
        assert!(matches!(late, (Err(WriteFault::NotApplied(Fault::Conflict)), 10..)), "{late:?}");
        assert_eq!(n.get().await?.into_value(), Some(2));

        let text = bank.replicated::<String>("n");
        let misfit = bank.transaction(async |tx| tx.get(&text).await).await;
        assert!(matches!(misfit, Err(WriteFault::NotApplied(Fault::Encoding { .. }))));
        bank.transaction(async |tx| tx.delete(&n)).await?;
        assert_eq!(n.get().await?.into_value(), None);
        Ok(())
    });
}

/// Moves 1 between two random accounts, which begin at 0. The key `counter`, if given, counts the transfers.
async fn transfer(
    bank: &Keyspace,
    dice: &mut Dice,
    accounts: u64,
    counter: Option<&str>,
) -> Result<(), WriteFault> {
    let from = dice.below(accounts);
    let to = (from + dice.between(1, accounts - 1)) % accounts;
    let [from, to] = [from, to].map(|number| bank.replicated::<i64>(format!("account/{number}")));
    let counter = counter.map(|key| bank.replicated::<u32>(key));
    bank.transaction(async |tx| {
        let balances = tx.get_many(&[&from, &to]).await?;
        tx.set(&from, &(balances[0].unwrap_or(0) - 1))?;
        tx.set(&to, &(balances[1].unwrap_or(0) + 1))?;
        let Some(counter) = &counter else { return Ok(()) };
        tx.set(counter, &(tx.get(counter).await?.unwrap_or(0) + 1))
    })
    .await
}

/// The sum of four accounts, which are read one after the other.
async fn total(bank: &Keyspace) -> Result<i64, WriteFault> {
    bank.transaction(async |tx| {
        let mut sum = 0;
        for number in 0..4 {
            sum += tx.get(&bank.replicated::<i64>(format!("account/{number}"))).await?.unwrap_or(0);
        }
        Ok(sum)
    })
    .await
}

/// Three clients transfer and audit. Returns the number of acknowledged transfers.
async fn bank(cluster: Cluster) -> Outcome<u32> {
    let mut clients = Vec::new();
    for id in 0..3 {
        let bank = cluster.client().open::<Strong>("default").await?;
        clients.push(tokio::spawn(async move {
            let (counter, mut dice) = (format!("transfers/{id}"), Dice::new(id));
            let (mut applied, mut unknown) = (0, 0);
            for _ in 0..10 {
                match transfer(&bank, &mut dice, 4, Some(&counter)).await {
                    Ok(()) => applied += 1,
                    Err(fault) => unknown += u32::from(matches!(fault, WriteFault::Unknown(_))),
                }
                assert_eq!(total(&bank).await.unwrap_or(0), 0);
            }
            (bank.replicated::<u32>(counter), applied..=applied + unknown)
        }));
    }
    let mut counters = Vec::new();
    for client in clients {
        counters.push(client.await?);
    }
    cluster.end_faults();
    for (counter, expected) in &counters {
        let found = counter.get().await?.into_value().unwrap_or(0);
        assert!(expected.contains(&found), "{found} transfers instead of {expected:?}");
    }
    assert_eq!(total(&cluster.client().open("default").await?).await?, 0);
    Ok(counters.iter().map(|(_, expected)| expected.start()).sum())
}

#[test]
fn transfers_keep_the_total_and_count_once_under_faults() {
    let seeds = std::env::var("QUORATE_BANK_SEEDS").map_or(8, |n| n.parse().expect("a number"));
    let runs: Vec<_> = (0..seeds).map(|seed| Simulation::new(seed).run(bank)).collect();
    let applied: u32 = runs.iter().map(|run| run.result.as_ref().expect("it ends")).sum();
    assert!(u64::from(applied) > 25 * seeds, "{applied} transfers were acknowledged");
    assert!(runs.iter().flat_map(|run| &run.trace).any(|line| line.ends_with("a snapshot")));
    assert_eq!(Simulation::new(0).run(bank).trace, runs[0].trace);
}

/// The times are virtual, so the speed of the machine does not matter.
#[test]
fn no_transaction_starves_when_64_clients_share_10_keys() {
    story(async |cluster| {
        let (mut clients, until) = (Vec::new(), Instant::now() + Duration::from_secs(2));
        for id in 0..64 {
            let bank = cluster.client().open::<Strong>("default").await?;
            let (bank, mut dice) = (bank.within(Duration::from_secs(60)), Dice::new(id));
            clients.push(tokio::spawn(async move {
                let mut times = Vec::new();
                while Instant::now() < until {
                    let begun = Instant::now();
                    transfer(&bank, &mut dice, 10, None).await.expect("there are no faults");
                    times.push(begun.elapsed());
                }
                times
            }));
        }
        let mut times = Vec::new();
        for client in clients {
            times.extend(client.await?);
        }
        times.sort_unstable();
        let (median, longest) = (times[times.len() / 2], times[times.len() - 1]);
        println!("{} transactions, median {median:?}, longest {longest:?}", times.len());
        assert!(longest < 50 * median);
        Ok(())
    });
}
