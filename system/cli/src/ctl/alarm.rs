//! `alarm`: lists and disarms alarms.
//!
//! Each keyspace has alarms of its own. Without `--keyspace` the commands concern those of all keyspaces.

use std::ffi::OsString;

use clap::Subcommand;
use quorate_client::etcd::etcdserverpb::alarm_request::AlarmAction;
use quorate_client::etcd::etcdserverpb::{AlarmMember, AlarmRequest, AlarmResponse, AlarmType};
use quorate_client::native::{KeyspaceInfo, KeyspaceListRequest};
use quorate_client::{Client, Error};

use super::failure::Failure;
use super::global::Global;
use super::json::{self, Object};
use super::keeper::keeper;
use super::output::{Format, Output};

/// The commands below `alarm`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Disarms all alarms
    #[command(after_help = "Example:
  quorate alarm disarm    after space was made with compaction and deletes")]
    Disarm {
        #[arg(hide = true)]
        extra: Vec<OsString>,
    },
    /// Lists all alarms
    #[command(after_help = "Example:
  quorate alarm list")]
    List {
        #[arg(hide = true)]
        extra: Vec<OsString>,
    },
}

pub async fn run(command: Command, global: &Global) -> Result<(), Failure> {
    let refuse = |name: &str, extra: &[OsString]| match extra {
        [] => Ok(()),
        _ => Err(Failure::arguments(format!("alarm {name} command accepts no arguments"))),
    };
    let mut output = global.output()?;
    let client = global.client()?;
    let is_disarmed = match command {
        Command::List { extra } => refuse("list", &extra).map(|()| false)?,
        Command::Disarm { extra } => refuse("disarm", &extra).map(|()| true)?,
    };
    let mut answer = alarms(&client, is_disarmed).await?;
    let mut names = vec![String::new(); answer.alarms.len()];
    if global.keyspace()?.is_none() {
        // Servers without keyspaces do not know the call.
        let list = client.keyspace_list(KeyspaceListRequest {}).await.unwrap_or_default();
        let has_alarms = |keyspace: &&KeyspaceInfo| {
            keyspace.id != 0
                && !keyspace.is_ledger()
                && !quorate_store::KeyspaceKind::from(keyspace.kind()).is_leaderless()
        };
        for keyspace in super::shards::groups(&list.keyspaces).iter().filter(has_alarms) {
            let found = async {
                let client = keeper(&client, &list, keyspace).await?;
                alarms(&client, is_disarmed).await
            };
            match found.await {
                Ok(found) => {
                    names.extend(found.alarms.iter().map(|_| keyspace.name.clone()));
                    answer.alarms.extend(found.alarms);
                }
                Err(error) => eprintln!("keyspace {}: {error}", keyspace.name),
            }
        }
    }
    print(&mut output, &answer, &names)?;
    output.flush()
}

/// The alarms of a keyspace. With `is_disarmed` they are disarmed first.
async fn alarms(client: &Client, is_disarmed: bool) -> Result<AlarmResponse, Error> {
    let list = AlarmRequest { action: AlarmAction::Get as i32, ..AlarmRequest::default() };
    let raised = client.alarm(list).await?;
    if !is_disarmed {
        return Ok(raised);
    }
    // The API disarms one alarm of one member at a time.
    let mut answer = AlarmResponse::default();
    for AlarmMember { member_id, alarm } in raised.alarms {
        let action = AlarmAction::Deactivate as i32;
        let disarmed = client.alarm(AlarmRequest { action, member_id, alarm }).await?;
        answer.alarms.extend(disarmed.alarms);
    }
    Ok(answer)
}

/// Prints the alarms. `names` has the keyspace of each, which is empty for the one that the command uses.
fn print(output: &mut Output, answer: &AlarmResponse, names: &[String]) -> Result<(), Failure> {
    let kind = |alarm: &AlarmMember| match AlarmType::try_from(alarm.alarm) {
        Ok(kind) => kind.as_str_name().to_owned(),
        Err(_) => alarm.alarm.to_string(),
    };
    let all = answer.alarms.iter().zip(names);
    match output.format {
        Format::Simple => {
            for (alarm, name) in all {
                let keyspace = if name.is_empty() { "" } else { " keyspace:" };
                let (member, kind) = (alarm.member_id, kind(alarm));
                output.line(format!("memberID:{member} alarm:{kind}{keyspace}{name}"));
            }
        }
        Format::Fields => {
            output.header(answer.header.as_ref());
            for (alarm, name) in all {
                output.id("MemberID", alarm.member_id);
                output.field("AlarmType", kind(alarm));
                if !name.is_empty() {
                    output.quoted("Keyspace", name);
                }
                output.line("");
            }
        }
        Format::Json => {
            let alarms = all.map(|(alarm, name)| {
                let object = Object::new().some("memberID", alarm.member_id);
                object.some("alarm", alarm.alarm).some_string("keyspace", name).end()
            });
            let object = Object::new().optional("header", json::header(answer.header.as_ref()));
            output.line(object.some_list("alarms", alarms).end());
        }
        Format::Protobuf => output.message(answer),
        Format::Table => return Err(output.unsupported()),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alarms_have_names() {
        let alarms =
            vec![AlarmMember { member_id: 5, alarm: 1 }, AlarmMember { member_id: 6, alarm: 2 }];
        let answer = AlarmResponse { header: None, alarms };
        let names = [String::new(), "orders".to_owned()];
        let printed = |format| {
            let mut output = Output::new(format, false);
            print(&mut output, &answer, &names).expect("format exists");
            output.text()
        };
        assert_eq!(
            printed(Format::Simple),
            "memberID:5 alarm:NOSPACE\nmemberID:6 alarm:CORRUPT keyspace:orders\n"
        );
        assert_eq!(
            printed(Format::Json),
            "{\"alarms\":[{\"memberID\":5,\"alarm\":1},{\"memberID\":6,\"alarm\":2,\"keyspace\":\"orders\"}]}\n"
        );
        assert!(printed(Format::Fields).contains("\"MemberID\" : 5\n\"AlarmType\" : NOSPACE\n"));
    }
}
