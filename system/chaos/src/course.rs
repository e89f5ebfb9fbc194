//! The faults and the membership changes of a test, from its start until its report.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use quorate_base::Dice;
use quorate_check::history::History;
use quorate_local::directory::MemberEntry;
use tokio::task::JoinSet;

use crate::changer::Changer;
use crate::crew::{Crew, Place};
use crate::fault::Fault;
use crate::journal::{Journal, Sample};
use crate::nemesis::{Nemesis, Struck};
use crate::report::{Report, strikes};
use crate::verdict::Judged;
use crate::watcher::{Lives, Told};
use crate::{Cluster, Kind, News, Options, Subject};

/// The pause between two reports of progress.
const PROGRESS: Duration = Duration::from_millis(500);

/// See the module's description.
pub struct Course {
    seed: u64,
    pub dice: Dice,
    /// The record of the clients.
    pub journal: Arc<Journal>,
    /// The faults and the membership changes so far.
    pub struck: Vec<Struck>,
    lasted: Duration,
}

/// What the faults and the membership changes led to.
pub struct Raged {
    /// Whether the cluster went on.
    pub raged: Result<(), String>,
    /// The verdict on the membership changes, if there were any.
    pub members: Option<Judged>,
    /// The final members.
    pub present: Vec<MemberEntry>,
}

/// The time since 1970.
pub fn time_of_day() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

impl Course {
    /// A test that is about to start. `revision` is the current one of the default keyspace.
    pub fn new(options: &Options, revision: i64) -> Result<Course, String> {
        let seed = options.seed.unwrap_or(time_of_day().as_secs());
        let file = options.out.join("history.jsonl");
        let journal =
            Journal::new(&file, revision).map_err(|e| format!("{}: {e}", file.display()))?;
        let (journal, struck) = (Arc::new(journal), Vec::new());
        Ok(Course { seed, dice: Dice::new(seed), journal, struck, lasted: Duration::ZERO })
    }

    /// Injects faults for the given time, and stops the journal.
    ///
    /// # Errors
    /// None of the faults can strike this cluster.
    pub async fn rage(
        &mut self,
        options: &Options,
        subject: &Subject,
        lives: &Arc<Lives>,
        told: Option<&Told>,
        tell: &dyn Fn(News),
    ) -> Result<Raged, String> {
        let say = |words: &str| tell(News::Event(words));
        let members = subject.members();
        let first = members.iter().filter(|member| !member.spare).count();
        let (seed, journal) = (self.seed, self.journal.clone());
        say(&format!("seed {seed}, {first} members, for {:?}", options.lasting));
        let crew = Arc::new(Crew::new(first, members.len()));
        let dice = self.dice.fork(u64::MAX);
        let (mut nemesis, mut changer) =
            disturbers(options, subject, &journal, lives, &crew, dice, &say)?;
        let (raged, changed) = tokio::select! {
            both = rage_and_change(&mut nemesis, &mut changer, options.lasting) => both,
            () = show_progress(tell, &journal, told) => unreachable!("it never ends"),
        };
        self.struck.append(&mut nemesis.struck);
        self.struck.append(&mut changer.struck);
        self.struck.sort_by_key(|struck| struck.begun);
        journal.stop();
        self.lasted = journal.begun().elapsed();
        tell(News::Progress("everybody ends what they are doing".to_owned()));
        let mut judged = None;
        if !changer.changes.is_empty() {
            let mut complaints: Vec<String> = changed.err().into_iter().collect();
            complaints.extend(changer.settled().await);
            judged = Some(Judged::of("members", complaints, changes_told(&self.struck, &crew)));
        }
        let voters = crew.at(Place::Voter).into_iter();
        let present = voters.map(|at| members[at].clone()).collect();
        Ok(Raged { raged, members: judged, present })
    }

    /// As [`Course::rage_with`], for keyspaces without a leader. Also returns what the workers recorded.
    pub async fn rage_at_replicas(
        &mut self,
        options: &Options,
        subject: &Subject,
        workers: JoinSet<()>,
        operator: impl Future<Output = ()> + Send + 'static,
        tell: &dyn Fn(News),
    ) -> Result<(Judged, History, Vec<Sample>), String> {
        let served = self.rage_with(options, subject, workers, operator, tell).await?;
        tell(News::Progress("the replicas exchange what they missed".to_owned()));
        let (history, samples) = self.journal.finish_all().map_err(|error| error.to_string())?;
        Ok((served, history, samples))
    }

    /// Injects faults while `workers` use keyspaces and `operator` moves them. Returns whether the cluster went on.
    ///
    /// # Errors
    /// None of the faults can strike this cluster.
    pub async fn rage_with(
        &mut self,
        options: &Options,
        subject: &Subject,
        mut workers: JoinSet<()>,
        operator: impl Future<Output = ()> + Send + 'static,
        tell: &dyn Fn(News),
    ) -> Result<Judged, String> {
        let lives = Arc::new(Lives::new(subject.members().len()));
        let operator = JoinSet::from_iter([operator]);
        let Raged { raged, .. } = self.rage(options, subject, &lives, None, tell).await?;
        drop(operator);
        while workers.join_next().await.is_some() {}
        let mut complaints: Vec<String> = raged.err().into_iter().collect();
        complaints.extend(subject.ended());
        Ok(Judged::of("served", complaints, format!("{} faults survived", self.struck.len())))
    }

    /// Writes the page, and returns the results.
    pub fn report(
        self,
        options: &Options,
        subject: &Subject,
        samples: Vec<Sample>,
        judged: Vec<Judged>,
    ) -> Result<Report, String> {
        let Course { seed, struck, lasted, .. } = self;
        let places = subject.members().len();
        let members = subject.members().iter().filter(|member| !member.spare).count();
        let (clients, out) = (options.clients, options.out.clone());
        let has_watches = options.kind == Kind::Strong;
        let histories = match options.kind {
            Kind::Sharded(_) => crate::sharded::histories(),
            Kind::Strong | Kind::Eventual | Kind::Causal => vec!["history.jsonl".to_owned()],
        };
        let report = Report {
            seed,
            members,
            places,
            clients,
            lasted,
            struck,
            samples,
            judged,
            out,
            histories,
            has_watches,
        };
        let page = options.out.join("chaos.html");
        std::fs::write(&page, report.page()).map_err(|e| format!("{}: {e}", page.display()))?;
        Ok(report)
    }
}

/// The two tasks that disturb the cluster, with the faults that each of them may choose from.
///
/// # Errors
/// None of the faults can strike this cluster.
fn disturbers<'a>(
    options: &Options,
    subject: &Subject,
    journal: &Arc<Journal>,
    lives: &Arc<Lives>,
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
    let nemesis = Nemesis {
        directory: subject.directory().to_owned(),
        members: subject.members().to_vec(),
        faults: faults.into_iter().filter(|fault| !(alone && fault.needs_others())).collect(),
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

async fn show_progress(tell: &dyn Fn(News), journal: &Journal, told: Option<&Told>) {
    let (mut before, mut last) = (0, Instant::now());
    loop {
        tokio::time::sleep(PROGRESS).await;
        let [answered, refused, unknown] = journal.counts();
        let rate = (answered - before) as f64 / last.elapsed().as_secs_f64();
        let watched = told.map(|told| format!(", {} watched", told.count())).unwrap_or_default();
        tell(News::Progress(format!(
            "{rate:.0} operations/s  {answered} answered, {refused} refused, {unknown} unknown{watched}"
        )));
        (before, last) = (answered, Instant::now());
    }
}
