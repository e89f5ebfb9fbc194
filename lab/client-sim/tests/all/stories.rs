//! Programs that cause their faults themselves.

use std::time::Duration;

use quorate_client::Client;
use quorate_client::data::{Preferences, Session};
use quorate_client::native::{DataScanRequest, Keys};
use quorate_client::typed::{
    Bounded, Eventual, Fault, PreparedWrite, Replicated, Sequential, Strong, WriteFault,
};
use quorate_client_sim::{Cluster, MEMBERS, Outcome, Simulation};
use tokio::time::sleep;

pub fn story(program: impl AsyncFnOnce(Cluster) -> Outcome<()>) {
    let run = Simulation::without_faults(1).run(program);
    assert!(run.result.is_ok(), "{run:#?}");
}

async fn number(client: &Client, session: &Session) -> Outcome<Replicated<u32>> {
    Ok(client.open::<Strong>("default").await?.in_session(session).replicated("n"))
}

pub fn follower(cluster: &Cluster) -> usize {
    (cluster.leader().expect("a leader") + 1) % MEMBERS
}

#[test]
fn a_member_that_is_cut_off_serves_only_the_levels_that_it_can() {
    story(async |cluster| {
        let (session, cut) = (Session::new(), follower(&cluster));
        let anywhere = number(&cluster.client(), &session).await?;
        let at_cut = number(&cluster.client().only(&format!("member-{cut}"))?, &session).await?;
        at_cut.set(&1).await?;
        assert_eq!(at_cut.get().await?.into_value(), Some(1));
        cluster.isolate(cut);
        anywhere.set(&2).await?;

        assert_eq!(format!("{:?}", at_cut.get_at::<Eventual>().await?), "eventual(Some(1))");
        assert_eq!(format!("{:?}", at_cut.get_at::<Bounded<60_000>>().await?), "bounded(Some(1))");
        let missing = at_cut.get_at::<Sequential>().await;
        assert!(
            matches!(&missing, Err(Fault::MissingWrite(it)) if it.needed == it.applied + 1),
            "{missing:?}"
        );
        let too_old = at_cut.get_at::<Bounded<100>>().await;
        assert!(matches!(too_old, Err(Fault::Unavailable(_))), "{too_old:?}");
        for _ in 0..MEMBERS {
            assert_eq!(anywhere.get_at::<Sequential>().await?.endorse().into_value(), Some(2));
        }
        Ok(())
    });
}

#[test]
fn a_fault_has_the_type_of_its_cause() {
    story(async |cluster| {
        let n = number(&cluster.client(), &Session::new()).await?;
        n.compare_and_set(None, &1).await?;
        let conflict = n.compare_and_set(Some(&5), &6).await;
        assert!(matches!(conflict, Err(WriteFault::NotApplied(Fault::Conflict))), "{conflict:?}");
        let text = cluster.client().open::<Strong>("default").await?.replicated::<String>("n");
        assert!(matches!(text.get().await, Err(Fault::Encoding { .. })));
        let wrong = cluster.client().open::<Eventual>("default").await.unwrap_err().to_string();
        assert_eq!(
            wrong,
            "keyspace \"default\" is strong, and the program expects it to be eventual"
        );

        cluster.lose_answers_to_writes(usize::MAX);
        let lost = n.set(&2).await;
        let Err(WriteFault::Unknown(Fault::TimedOut(_) | Fault::ConnectionLost(_))) = lost else {
            panic!("{lost:?}");
        };
        cluster.lose_answers_to_writes(0);
        (0..MEMBERS).for_each(|member| cluster.crash(member));
        let refused = n.set(&3).await;
        assert!(matches!(refused, Err(WriteFault::NotApplied(Fault::Refused(_)))), "{refused:?}");
        cluster.disconnect(0);
        let unreachable = n.get().await;
        assert!(matches!(unreachable, Err(Fault::Unreachable(_))), "{unreachable:?}");

        cluster.heal();
        assert_eq!(n.get().await?.into_value(), Some(2));
        cluster.lose_answers_to_writes(1);
        assert!(n.delete().await?.into_value(), "the repeat gets the first answer");
        Ok(())
    });
}

#[test]
fn a_prepared_write_is_applied_once_through_restarts_of_the_program_and_of_all_members() {
    story(async |cluster| {
        let before = number(&cluster.client(), &Session::new()).await?;
        let stored = serde_json::to_string(&before.prepare(|_| 1).await?)?;
        let overtaken = before.prepare(|_| 7).await?;
        let write: PreparedWrite = serde_json::from_str(&stored)?;
        before.commit(&write).await?;
        before.set(&2).await?;

        let after = number(&cluster.client(), &Session::new()).await?;
        (0..MEMBERS).for_each(|member| cluster.crash(member));
        let refused = after.commit(&write).await;
        assert!(matches!(refused, Err(WriteFault::Unknown(Fault::Refused(_)))), "{refused:?}");
        cluster.heal();
        after.commit(&write).await?;
        let conflict = after.commit(&overtaken).await;
        assert!(matches!(conflict, Err(WriteFault::NotApplied(Fault::Conflict))), "{conflict:?}");

        sleep(Duration::from_secs(30)).await;
        assert!(matches!(after.commit(&write).await, Err(WriteFault::Unknown(_))));
        assert_eq!(after.get().await?.into_value(), Some(2));
        Ok(())
    });
}

#[test]
fn a_member_that_caught_up_by_a_snapshot_recognises_a_repeated_write() {
    let run = Simulation::without_faults(1).run(async |cluster| {
        let (behind, n) = (follower(&cluster), number(&cluster.client(), &Session::new()).await?);
        cluster.crash(behind);
        let write = n.prepare(|_| 1).await?;
        n.commit(&write).await?;
        for value in 2..=40 {
            n.set(&value).await?;
        }
        cluster.heal();
        let client = cluster.client().only(&format!("member-{behind}"))?;
        let at_behind = number(&client, &Session::new()).await?;
        // The second round runs on the state that the member has saved.
        for _ in 0..2 {
            assert_eq!(at_behind.get().await?.into_value(), Some(40));
            at_behind.commit(&write).await?;
            cluster.crash(behind);
            cluster.heal();
        }
        Ok(format!("member-{behind}  installs a snapshot"))
    });
    let line = run.result.as_ref().unwrap_or_else(|_| panic!("{run:#?}"));
    assert!(run.trace.iter().any(|found| found.ends_with(line)), "{run:#?}");
}

#[test]
fn the_pages_of_a_scan_show_one_state() {
    story(async |cluster| {
        let data = cluster.client().data();
        for key in ["a", "b/1", "b/2", "b/3", "c"] {
            data.put(key, "old").await?;
        }
        let request =
            DataScanRequest { keys: Some(Keys::prefix("b/")), limit: 2, ..Default::default() };
        let mut first = data.scan_request(request.clone());
        let mut items = first.rest().await?;
        data.put("b/3", "new").await?;
        let continuation = first.continuation().to_vec().into();
        let mut second = data.scan_request(DataScanRequest { continuation, ..request });
        items.extend(second.rest().await?);
        let pairs: Vec<_> = items.iter().map(|item| [&item.key, &item.value]).collect();
        assert_eq!(pairs, [["b/1", "old"], ["b/2", "old"], ["b/3", "old"]]);
        assert!(second.continuation().is_empty());
        let between = Keys { start: "b/3".into(), end: "c".into(), ..Keys::all() };
        let items = data.scan(between).rest().await?;
        assert_eq!(items.iter().map(|item| &item.value).collect::<Vec<_>>(), ["new"]);
        Ok(())
    });
}

#[test]
fn adaptive_reads_follow_the_near_member_through_a_partition() {
    story(async |cluster| {
        let (near, n) = (follower(&cluster), number(&cluster.client(), &Session::new()).await?);
        n.set(&1).await?;
        for member in (0..MEMBERS).filter(|member| *member != near) {
            cluster.set_latency(member, Duration::from_millis(200));
        }
        let preferences: Preferences = "linearizable<60ms,5s-old<20ms,any".parse()?;
        // Reads for some seconds, and returns the preference that the last read has met, and whether the near member has answered.
        let after = async |seconds: u64| -> Outcome<(usize, bool)> {
            let mut last = (0, false);
            for _ in 0..seconds * 10 {
                let read = n.get_adaptive(&preferences).await?;
                assert_eq!(read.value.endorse().into_value(), Some(1));
                last = (read.met, read.endpoint == format!("member-{near}"));
                sleep(Duration::from_millis(100)).await;
            }
            Ok(last)
        };
        assert_eq!(after(4).await?, (0, true));
        cluster.isolate(near);
        assert_eq!(after(2).await?, (1, true));
        assert_eq!(after(5).await?, (2, true));
        cluster.heal();
        assert_eq!(after(5).await?, (0, true));
        cluster.crash(near);
        assert_eq!(after(1).await?, (2, false));

        let late = n.get_adaptive(&"any<50ms".parse()?).await;
        assert!(matches!(late, Err(Fault::TimedOut(_))), "{late:?}");
        Ok(())
    });
}
