//! Refuses membership changes that could stop a cluster: etcd's strict reconfiguration checks.
//!
//! The member that takes the request checks it, by what it knows at that time: which members have
//! started (have published a name), and which are connected. This may have changed when the change
//! is applied, so the checks are a help for operators and no guarantee.

use quorate_store::Member;

/// What the checking member knows about a member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Seen {
    /// Its id.
    pub id: u64,
    /// True for a member without a vote.
    pub learner: bool,
    /// True when the member has published its name.
    pub started: bool,
    /// True for the checking member itself and for members connected to it.
    pub connected: bool,
}

impl Seen {
    /// Builds this from a row of the member table.
    pub fn of(member: &Member, connected: bool) -> Seen {
        let started = !member.name.is_empty();
        Seen { id: member.id, learner: member.learner, started, connected }
    }
}

/// Why a change is refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unsafe {
    /// Not enough members have started.
    NotEnoughStarted,
    /// Not enough members are connected.
    Unhealthy,
}

fn voters(members: &[Seen]) -> impl Iterator<Item = &Seen> {
    members.iter().filter(|member| !member.learner)
}

/// Checks a new voter: a majority of the new voters must have started, and [`may_add_learner`].
///
/// # Errors
/// The reason for refusing the change.
pub fn may_add(members: &[Seen]) -> Result<(), Unsafe> {
    let count = voters(members).count();
    let started = voters(members).filter(|member| member.started).count();
    // A single member may always get a second one.
    let alone = started == 1 && count == 1;
    if !alone && started < count.div_ceil(2) + 1 {
        return Err(Unsafe::NotEnoughStarted);
    }
    may_add_learner(members)
}

/// Checks the addition of any member. The connected voters must be a majority even if the new
/// member becomes a voter that never starts. A single member may always get a second one.
///
/// # Errors
/// The reason for refusing the change.
pub fn may_add_learner(members: &[Seen]) -> Result<(), Unsafe> {
    let count = voters(members).count();
    let connected = voters(members).filter(|member| member.connected).count();
    if count > 1 && connected < count.div_ceil(2) + 1 {
        return Err(Unsafe::Unhealthy);
    }
    Ok(())
}

/// Checks the removal of a member. If it votes, a majority of the remaining voters must have
/// started and be connected. A disconnected voter may be removed without the second condition.
///
/// # Errors
/// The reason for refusing the change.
pub fn may_remove(members: &[Seen], id: u64) -> Result<(), Unsafe> {
    let Some(leaves) = voters(members).find(|member| member.id == id) else { return Ok(()) };
    let rest: Vec<&Seen> = voters(members).filter(|member| member.id != id).collect();
    let quorum = rest.len() / 2 + 1;
    if rest.iter().filter(|member| member.started).count() < quorum {
        return Err(Unsafe::NotEnoughStarted);
    }
    let healthy = rest.iter().filter(|member| member.connected).count();
    if leaves.connected && healthy < quorum {
        return Err(Unsafe::Unhealthy);
    }
    Ok(())
}

/// Checks the promotion of a learner: a majority of the new voters must have started.
///
/// # Errors
/// The reason for refusing the change.
pub fn may_promote(members: &[Seen]) -> Result<(), Unsafe> {
    let count = voters(members).count();
    let started = voters(members).filter(|member| member.started).count() + 1;
    if started < count.div_ceil(2) + 1 {
        return Err(Unsafe::NotEnoughStarted);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Voters, one letter each: `c` is connected, `s` only started, `n` never started.
    fn cluster(voters: &str) -> Vec<Seen> {
        let seen = |(at, state): (usize, char)| Seen {
            id: at as u64 + 1,
            learner: false,
            started: state != 'n',
            connected: state == 'c',
        };
        voters.chars().enumerate().map(seen).collect()
    }

    #[test]
    fn a_change_that_would_stop_the_cluster_is_refused() {
        use Unsafe::{NotEnoughStarted, Unhealthy};
        assert_eq!(may_add(&cluster("c")), Ok(()));
        assert_eq!(may_add(&cluster("cn")), Err(NotEnoughStarted));
        assert_eq!(may_add(&cluster("ccs")), Err(Unhealthy));
        assert_eq!(may_add(&cluster("cccs")), Ok(()), "three of five would be left");
        assert_eq!(may_add(&cluster("cccss")), Err(Unhealthy));
        assert_eq!(may_add_learner(&cluster("c")), Ok(()));
        assert_eq!(may_add_learner(&cluster("cs")), Err(Unhealthy));
        assert_eq!(may_add_learner(&cluster("ccn")), Err(Unhealthy));
        assert_eq!(may_remove(&cluster("ccs"), 3), Ok(()));
        assert_eq!(may_remove(&cluster("ccs"), 2), Err(Unhealthy));
        assert_eq!(may_remove(&cluster("cns"), 3), Err(NotEnoughStarted));
        assert_eq!(may_remove(&cluster("ccc"), 9), Ok(()));
        assert_eq!(may_promote(&cluster("cc")), Ok(()));
        assert_eq!(may_promote(&cluster("cnnn")), Err(NotEnoughStarted));
    }
}
