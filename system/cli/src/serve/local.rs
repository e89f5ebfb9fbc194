//! Connects a member that `quorate up` has started to its supervisor, for the fault buttons of the dashboard.

use std::path::PathBuf;
use std::sync::Arc;

use quorate_client::native::{self as pb, FaultAction};
use quorate_local::control::{self, Action, Request};
use quorate_local::directory::{ClusterFile, MemberEntry};
use quorate_server::{LocalCluster, Supervisor};

use super::settings::Settings;

/// The data directory of a local cluster.
#[derive(Debug)]
struct Directory(PathBuf);

/// The local cluster of the member. A variable that was left in the environment of another member has no effect.
pub fn of(settings: &Settings) -> Option<LocalCluster> {
    let directory = settings.text("local-cluster");
    let is_local = !directory.is_empty() && settings.is("exit-with-parent");
    is_local.then(|| LocalCluster(Arc::new(Directory(directory.into()))))
}

impl Supervisor for Directory {
    fn describe(&self) -> Option<pb::LocalCluster> {
        let ClusterFile { members, cuts, .. } = ClusterFile::read(&self.0).ok()??;
        let names = |is: fn(&MemberEntry) -> bool| {
            members.iter().filter(|member| is(member)).map(|member| member.name.clone()).collect()
        };
        let (down, paused) = (names(|member| member.pid.is_none()), names(MemberEntry::is_paused));
        Some(pb::LocalCluster { data_dir: self.0.display().to_string(), down, paused, cuts })
    }

    fn apply(&self, action: FaultAction, member: &str) -> Result<String, String> {
        let action = match action {
            FaultAction::Unspecified => return Err("the request has no action".to_owned()),
            FaultAction::Pause => Action::Pause,
            FaultAction::Resume => Action::Resume,
            FaultAction::Kill => Action::Kill,
            FaultAction::Restart => Action::Restart,
            FaultAction::Cut => Action::Cut,
            FaultAction::Heal => Action::Heal,
        };
        let answer = control::ask(&self.0, &Request::of(action, member))?;
        if answer.ok { Ok(answer.text) } else { Err(answer.text) }
    }
}
