//! The faults and the membership changes of a test, from its start until its report.

use std::cell::RefCell;
use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_base::Dice;
use quorate_workloads::{Injected, Lives, Pending, Probe, Test, Workload};

use crate::changer::Changer;
use crate::crew::{Crew, Place};
use crate::fault::Fault;
use crate::journal::{Journal, Sample};
use crate::nemesis::HarshFault;
use crate::nemesis::{Nemesis, Struck};
use crate::report::{Report, strikes};
use crate::verdict::Judged;
use crate::{Cluster, Kind, News, Options, Subject};

/// The pause between two reports of progress.
const PROGRESS: Duration = Duration::from_millis(500);

/// The real cluster of a workload.
struct Course<'a> {
    options: &'a Options,
    more: &'a crate::Extensions,
    subject: &'a Subject,
    tell: &'a dyn Fn(News),
    seed: u64,
    lives: Arc<Lives>,
    /// The faults and the membership changes, how long they went on, and the operations meanwhile.
    record: RefCell<(Vec<Struck>, Duration, Vec<Sample>)>,
}

/// Runs the workload under faults, writes the page, and returns the results.
pub async fn run(
    options: &Options,
    more: &crate::Extensions,
    subject: &Subject,
    tell: &dyn Fn(News),
) -> Result<Report, String> {
    let seed = options.seed.expect("the caller has chosen one");
    let places = subject.members().len();
    let lives = Arc::new(Lives::new(places));
    let course = Course {
        options,
        more,
        subject,
        tell,
        seed,
        lives: lives.clone(),
        record: RefCell::default(),
    };
    let mut test = Test::new(&course, subject.addresses(), lives, seed);
    (test.clients, test.rate, test.out) =
        (options.clients, options.rate, Some(options.out.clone()));
    test.liars = more.liars(options);
    let (workload, histories) = match options.kind {
        _ if more.ledger => (Workload::Ledger, &["history"][..]),
        Kind::Strong => (Workload::Default, &["history"][..]),
        Kind::Eventual => (Workload::Eventual, &["history"][..]),
        Kind::Causal => (Workload::Causal, &["history"][..]),
        Kind::Sharded(shards) => {
            (Workload::Shards(shards), &["bank", "list-append", "rw-register"][..])
        }
    };
    let judged = test.run(workload).await?;
    let (struck, lasted, samples) = course.record.take();
    let report = Report {
        seed,
        members: subject.members().iter().filter(|member| !member.spare).count(),
        places,
        clients: test.clients,
        lasted,
        struck,
        samples,
        judged,
        out: options.out.clone(),
        histories: histories.iter().map(|name| format!("{name}.jsonl")).collect(),
        has_watches: workload == Workload::Default,
    };
    let page = options.out.join("chaos.html");
    std::fs::write(&page, report.page()).map_err(|e| format!("{}: {e}", page.display()))?;
    Ok(report)
}

impl quorate_workloads::Cluster for Course<'_> {
    fn inject<'a>(&'a self, journal: &'a Arc<Journal>, _: Probe) -> Pending<'a, Injected> {
        Box::pin(self.rage(journal))
    }

    fn ledger_key(
        &self,
        member: usize,
        is_new: bool,
    ) -> Result<quorate_ledger::PrivateKey, String> {
        quorate_host::ledger::keys::newest(&self.subject.members()[member].data_dir, is_new)
    }

    fn say(&self, progress: &str) {
        (self.tell)(News::Progress(progress.to_owned()));
    }
}

impl Course<'_> {
    /// Injects faults for the given time, and stops the journal. Fails if none of the faults can strike this cluster.
    async fn rage(&self, journal: &Arc<Journal>) -> Result<Injected, String> {
        let Course { options, subject, tell, seed, .. } = self;
        let say = |words: &str| tell(News::Event(words));
        let members = subject.addresses();
        let first = members.iter().filter(|member| !member.is_spare).count();
        say(&format!("seed {seed}, {first} members, for {:?}", options.lasting));
        let (crew, dice) = (Arc::new(Crew::new(first, members.len())), Dice::new(!seed));
        let (mut nemesis, mut changer) = disturbers(self, journal, &crew, dice, &say)?;
        let (raged, changed) = tokio::select! {
            both = rage_and_change(&mut nemesis, &mut changer, options.lasting) => both,
            () = show_progress(*tell, journal) => unreachable!("it never ends"),
        };
        let mut struck = [&nemesis.struck[..], &changer.struck].concat();
        struck.sort_by_key(|struck| struck.begun);
        journal.stop();
        let (lasted, mut injected) = (journal.begun().elapsed(), Injected::default());
        tell(News::Progress("everybody ends what they are doing".to_owned()));
        let complaints = raged.err().into_iter().chain(subject.ended()).collect();
        injected.judged.push(Judged::of(
            "served",
            complaints,
            format!("{} faults survived", struck.len()),
        ));
        if !changer.changes.is_empty() {
            let mut complaints: Vec<String> = changed.err().into_iter().collect();
            complaints.extend(changer.settled().await);
            injected.judged.push(Judged::of("members", complaints, changes_told(&struck, &crew)));
        }
        injected.clock_error = nemesis.clock_error;
        injected.has_forgotten = struck.iter().any(|it| it.name == HarshFault::OlderCopy.name());
        injected.present =
            crew.at(Place::Voter).into_iter().map(|at| members[at].clone()).collect();
        for it in struck.iter().filter(|struck| struck.fault == Fault::Isolate) {
            injected
                .isolations
                .extend(it.victim.map(|at| (members[at].name.clone(), it.begun..it.ended)));
        }
        self.record.replace((struck, lasted, journal.samples()));
        Ok(injected)
    }
}

/// The two tasks that disturb the cluster, with the faults that each of them may choose from.
///
/// # Errors
/// None of the faults can strike this cluster.
fn disturbers<'a>(
    Course { options, more, subject, lives, .. }: &Course<'_>,
    journal: &Arc<Journal>,
    crew: &Arc<Crew>,
    mut dice: Dice,
    tell: &'a dyn Fn(&str),
) -> Result<(Nemesis<'a>, Changer<'a>), String> {
    let alone = crew.at(Place::Voter).len() == 1;
    let fixed = options.keep_members
        || options.kind != Kind::Strong
        || alone
        || matches!(options.cluster, Cluster::Running(_));
    let (changes, faults): (Vec<Fault>, Vec<Fault>) =
        options.faults.iter().partition(|fault| fault.is_change());
    let changer = Changer {
        directory: subject.directory().to_owned(),
        places: subject.members().to_vec(),
        changes: if fixed { vec![] } else { changes },
        journal: journal.clone(),
        lives: lives.clone(),
        crew: crew.clone(),
        dice: dice.fork(u64::MAX),
        tell,
        struck: Vec::new(),
    };
    let faults = faults.into_iter().filter(|it| !(alone && it.needs_others())).map(|it| (it, None));
    let nemesis = Nemesis {
        directory: subject.directory().to_owned(),
        members: subject.members().to_vec(),
        faults: faults.chain(more.faults.iter().map(|it| (it.resembles(), Some(*it)))).collect(),
        liars: more.liars(options),
        clock_error: Duration::ZERO,
        journal: journal.clone(),
        lives: lives.clone(),
        crew: crew.clone(),
        dice,
        tell,
        struck: Vec::new(),
    };
    if nemesis.faults.is_empty() && changer.changes.is_empty() {
        return Err("none of these faults can strike this cluster: one member alone has no links to cut, and \
                    members are changed in a cluster of chaos's own, of three or five, with the default keyspace: choose other --faults"
            .to_owned());
    }
    Ok((nemesis, changer))
}

/// The numbers of membership changes, for the verdict.
fn changes_told(struck: &[Struck], crew: &Crew) -> String {
    let [added, removed, replaced] =
        [Fault::Add, Fault::Remove, Fault::Replace].map(|fault| strikes(struck, fault));
    let left = crew.at(Place::Voter).len();
    format!(
        "{added} added, {removed} removed, {replaced} replaced; {left} at the end, all of them voters"
    )
}

/// Injects faults and changes members until the time is over or somebody presses Ctrl-C. Then faults in progress are
/// repaired, and membership changes in progress are completed. A second Ctrl-C ends the process and with it the
/// members.
async fn rage_and_change(
    nemesis: &mut Nemesis<'_>,
    changer: &mut Changer<'_>,
    lasting: Duration,
) -> (Result<(), String>, Result<(), String>) {
    let changes = !changer.changes.is_empty();
    let journal = nemesis.journal.clone();
    let clock = async {
        tokio::select! {
            () = tokio::time::sleep(lasting) => {}
            _ = tokio::signal::ctrl_c() => {}
        }
        journal.stop();
        let _ = tokio::signal::ctrl_c().await;
        std::process::exit(130);
    };
    // A failure of one of the two stops both.
    let rage = async {
        let raged = nemesis.rage().await;
        journal.stop();
        raged
    };
    let change = async {
        let changed = if changes { changer.work().await } else { Ok(()) };
        if changed.is_err() {
            journal.stop();
        }
        changed
    };
    tokio::select! {
        both = async { tokio::join!(rage, change) } => both,
        () = clock => unreachable!("it never ends"),
    }
}

async fn show_progress(tell: &dyn Fn(News), journal: &Journal) {
    let (mut before, mut last) = (0, Instant::now());
    loop {
        tokio::time::sleep(PROGRESS).await;
        let [answered, refused, unknown] = journal.counts();
        let rate = (answered - before) as f64 / last.elapsed().as_secs_f64();
        tell(News::Progress(format!(
            "{rate:.0} operations/s  {answered} answered, {refused} refused, {unknown} unknown"
        )));
        (before, last) = (answered, Instant::now());
    }
}
