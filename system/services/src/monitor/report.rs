//! Builds a report from the replies of the members, and finds the alarms in it.

use super::peers::{self, Question, Reply};
use crate::condition::gossip::state_of;
use crate::condition::health::HUNG_DISK;
use quorate_member::load::seconds::Counts;
use quorate_member::service::{MAX_APPLY_LAG, Service};
use quorate_member::space::SCARCE;
use quorate_store::AlarmKind;
use quorate_wire::native::v1::{self as pb, MemberState, MonitorAlarmKind as Kind};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The current load is that of this many seconds.
const CURRENT_SECONDS: u32 = 3;

fn alarm(kind: Kind, member: u64) -> pb::MonitorAlarm {
    pb::MonitorAlarm { kind: kind.into(), member, keyspace: String::new() }
}

/// What this member says about itself.
pub fn own_status(service: &Service) -> pb::MemberStatus {
    let (host, view, mut alarms) = (&service.host, service.view(), Vec::new());
    let (status, mut disk_bytes) = (host.status(), 0);
    for group in host.all_keyspaces() {
        disk_bytes += group.disk_bytes().max(group.view().size().total);
        for raised in group.view().alarms() {
            let kind = match raised.kind {
                AlarmKind::NoSpace => Kind::NoSpace,
                AlarmKind::Corrupt => Kind::Corrupt,
            };
            let name = Some(group.keyspace_name()).filter(|_| group.group().0 != 0);
            let keyspace = name.unwrap_or_default().to_owned();
            alarms.push(pb::MonitorAlarm { keyspace, ..alarm(kind, raised.member) });
        }
    }
    if host.stats().log_silence().is_some_and(|silence| silence >= HUNG_DISK) {
        alarms.push(alarm(Kind::DiskHangs, host.member_id()));
    }
    pb::MemberStatus {
        build: format!("{}+{}", quorate_host::RELEASE, quorate_host::LEVEL),
        term: status.term,
        leader: status.leader.map_or(0, |leader| leader.0),
        commit: status.commit,
        applied: view.applied().0,
        disk_bytes,
        free_bytes: host.free_bytes(),
        used_bytes: view.size().total,
        quota_bytes: service.limits.quota_bytes.unwrap_or(0),
        uptime_seconds: service.load.begun.elapsed().as_secs(),
        alarms,
    }
}

/// The load of some members from `time` on, for `seconds` seconds.
fn load<'a>(replies: impl Iterator<Item = &'a Reply>, time: u32, seconds: u32) -> pb::LoadSample {
    let mut sum = Counts::default();
    let all = replies.flat_map(|reply| reply.seconds.range(time..time + seconds));
    all.for_each(|(_, counts)| sum.add(counts));
    sum.sample(time, seconds)
}

/// Asks all members. The report has the load of the `span` seconds before `end`, in samples of `step` seconds.
pub async fn collect(service: &Arc<Service>, end: u32, span: u32, step: u32) -> pb::MonitorReport {
    let (first, recent) =
        (end.saturating_sub(span) / step * step, end.saturating_sub(CURRENT_SECONDS));
    let question = Question { since: first.min(recent), ..Question::default() };
    let replies = peers::ask_all(service, question).await;
    let (host, view) = (&service.host, service.view());
    let statuses = || replies.values().filter_map(|reply| reply.status.as_ref());
    let commit = statuses().map(|status| status.commit).max().unwrap_or(0);
    let states: BTreeMap<_, _> =
        host.suspicions().into_iter().map(|(it, by)| (it.id, by)).collect();
    let describe = |member: quorate_host::MemberInfo| {
        let reply = replies.get(&member.id.0);
        let status = reply.and_then(|reply| reply.status.clone());
        let current = load(reply.into_iter(), recent, CURRENT_SECONDS);
        let rates = [current.reads, current.writes].into_iter().flatten().map(|it| it.rate);
        pb::MemberReport {
            id: member.id.0,
            zone: view.keyspaces().member_place(member.id.0).zone,
            level: host.level_of_member(member.id),
            state: states.get(&member.id).map_or(MemberState::Alive, |it| state_of(*it)).into(),
            lag: status.as_ref().map_or(0, |status| commit.saturating_sub(status.applied)),
            requests: rates.sum::<f32>().into(),
            name: member.name,
            client_urls: member.client_urls,
            learner: member.learner,
            status,
        }
    };
    let mut members: Vec<_> = host.members().into_iter().map(describe).collect();
    members.sort_by(|a, b| a.name.cmp(&b.name));
    let leader = statuses().map(|status| (status.term, status.leader)).max().map_or(0, |it| it.1);
    let sample = |time: u32| load(replies.values(), time, step.min(end - time));
    pb::MonitorReport {
        header: service.header(view.revision()),
        alarms: alarms(&members, leader, &host.status().connected_peers),
        load: (first..end).step_by(step as usize).map(sample).collect(),
        current: Some(load(replies.values(), recent, CURRENT_SECONDS)),
        cluster_level: host.level(),
        authentication: view.auth().enabled(),
        local: None,
        members,
        leader,
    }
}

/// The alarms of a cluster, the most urgent first. `connected` are the members to which this one has a connection.
fn alarms(
    members: &[pb::MemberReport],
    leader: u64,
    connected: &[quorate_base::NodeId],
) -> Vec<pb::MonitorAlarm> {
    let mut all = Vec::from_iter((leader == 0).then(|| alarm(Kind::NoLeader, 0)));
    for member in members {
        let Some(status) = &member.status else {
            // A late reply alone is no alarm.
            let is_up = match member.state() {
                MemberState::Alive => true,
                MemberState::Unspecified => connected.iter().any(|it| it.0 == member.id),
                MemberState::Unreachable | MemberState::Suspected | MemberState::Dead => false,
            };
            all.extend((!is_up).then(|| alarm(Kind::MemberSilent, member.id)));
            continue;
        };
        let is_near_quota =
            status.quota_bytes > 0 && status.used_bytes > status.quota_bytes / 5 * 4;
        let is_low = is_near_quota || status.free_bytes.is_some_and(|free| free < SCARCE);
        all.extend(is_low.then(|| alarm(Kind::LowSpace, member.id)));
        all.extend((member.lag > MAX_APPLY_LAG).then(|| alarm(Kind::Lagging, member.id)));
        all.extend(status.alarms.iter().cloned());
    }
    let builds = BTreeSet::from_iter(members.iter().flat_map(|it| &it.status).map(|it| &it.build));
    let is_mixed = builds.len() > 1 || members.iter().any(|it| it.level != quorate_host::LEVEL);
    all.extend(is_mixed.then(|| alarm(Kind::MixedBuilds, 0)));
    if all.iter().any(|alarm| alarm.kind() == Kind::NoSpace) {
        all.retain(|alarm| alarm.kind() != Kind::LowSpace);
    }
    all.sort_by(|a, b| (a.kind, a.member, &a.keyspace).cmp(&(b.kind, b.member, &b.keyspace)));
    all.dedup();
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_condition_raises_one_alarm_and_the_most_urgent_comes_first() {
        let member = |id, status: Option<pb::MemberStatus>, state: MemberState| pb::MemberReport {
            id,
            status,
            state: state.into(),
            level: quorate_host::LEVEL,
            ..Default::default()
        };
        let well = pb::MemberStatus { quota_bytes: 100, used_bytes: 80, ..Default::default() };
        let late = member(2, None, MemberState::Alive);
        assert_eq!(alarms(&[member(1, Some(well.clone()), MemberState::Alive), late], 1, &[]), []);

        let near = pb::MemberStatus { used_bytes: 81, ..well.clone() };
        let found = alarms(&[member(1, Some(near), MemberState::Alive)], 1, &[]);
        assert_eq!(found, [alarm(Kind::LowSpace, 1)]);

        let full = pb::MemberStatus { alarms: vec![alarm(Kind::NoSpace, 1)], ..well };
        let near = pb::MemberStatus { used_bytes: 81, ..full.clone() };
        let members = [
            member(1, Some(near), MemberState::Alive),
            pb::MemberReport { lag: 5_001, ..member(2, Some(full), MemberState::Alive) },
            member(3, None, MemberState::Dead),
            pb::MemberReport { level: 6, ..member(4, None, MemberState::Unspecified) },
        ];
        let found = alarms(&members, 0, &[quorate_base::NodeId(4)]);
        let expected = [
            alarm(Kind::NoLeader, 0),
            alarm(Kind::NoSpace, 1),
            alarm(Kind::MemberSilent, 3),
            alarm(Kind::Lagging, 2),
            alarm(Kind::MixedBuilds, 0),
        ];
        assert_eq!(found, expected);
    }
}
