//! Sessions in causal keyspaces.

use quorate_client::data::Session;
use quorate_client::typed::{Causal, Fault, Replicated};
use quorate_client_sim::{Cluster, Outcome, Simulation};

use crate::stories::story;

/// The key `post` of a keyspace, through one member.
async fn post_at(
    cluster: &Cluster,
    (keyspace, member): (&str, usize),
    session: &Session,
) -> Outcome<Replicated<u32, Causal>> {
    let client = cluster.client().only(&format!("member-{member}"))?;
    Ok(client.open::<Causal>(keyspace).await?.in_session(session).replicated("post"))
}

#[test]
fn a_token_carries_its_dependencies_to_other_members_and_keyspaces() {
    story(async |cluster| {
        cluster.create_causal_keyspace("questions");
        cluster.create_causal_keyspace("answers");
        let writer = Session::new();
        cluster.isolate(0);
        post_at(&cluster, ("questions", 0), &writer).await?.set(&1).await?;
        let writer = Session::from_token(writer.token().to_string().parse()?);
        post_at(&cluster, ("answers", 1), &writer).await?.set(&2).await?;

        let reader = Session::new();
        let question = post_at(&cluster, ("questions", 1), &reader).await?;
        assert_eq!(format!("{:?}", question.get().await?), "causal(None)");
        let answer = post_at(&cluster, ("answers", 1), &reader).await?;
        assert_eq!(format!("{:?}", answer.get().await?), "causal(Some(2))");
        let missing = question.get().await;
        assert!(matches!(&missing, Err(Fault::MissingWrite(it)) if it.keyspace == "questions"));

        cluster.crash(0);
        cluster.heal();
        assert_eq!(format!("{:?}", question.get().await?), "causal(Some(1))");
        assert_eq!(format!("{:?}", question.delete().await?), "causal(true)");
        Ok(())
    });
}

/// One session counts up, and reads each acknowledged number at whichever member answers. Returns the number of such reads.
async fn count_up(cluster: Cluster) -> Outcome<u32> {
    cluster.create_causal_keyspace("feed");
    let post = cluster.client().open::<Causal>("feed").await?.replicated::<u32>("post");
    let mut reads = 0;
    for number in 0..60 {
        if post.set(&number).await.is_ok()
            && let Ok(read) = post.get().await
        {
            assert_eq!(read.endorse().into_value(), Some(number));
            reads += 1;
        }
    }
    Ok(reads)
}

#[test]
fn a_session_reads_its_writes_under_faults_and_a_seed_repeats_its_run() {
    let runs: Vec<_> = (0..6).map(|seed| Simulation::new(seed).run(count_up)).collect();
    let reads: u32 = runs.iter().map(|run| run.result.as_ref().expect("it ends")).sum();
    assert!(reads > 250, "{reads} of 360 reads were answered");
    assert_eq!(Simulation::new(0).run(count_up).trace, runs[0].trace);
}
