//! `ledger`: appends entries, reads them with proofs, and changes the replicas of a ledger.

mod entries;
pub mod files;
mod operate;
mod publish;
pub mod trust;
mod verify;
mod witness;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use quorate_client::ledger::Error;

use super::failure::{ERROR, Failure};
use super::global::Global;
use super::output::Output;
use trust::{Opened, Other};

/// Appends to ledgers, and proves what they have
#[derive(Debug, Args)]
#[command(
    after_help = "A ledger is a list of entries that only grows. Fewer than a third of its replicas may lie.
Every response is verified. The newest checkpoint of each ledger is kept in $XDG_STATE_HOME/quorate/ledgers
(~/.local/state), so that a fork or a roll-back is an error.

Examples:
  quorate keyspace create audit --kind ledger --replicas 4
  quorate ledger append --keyspace audit 'paid invoice 7' --proof proof.txt
  quorate ledger policy --keyspace audit > audit.policy
  quorate ledger verify proof.txt --policy audit.policy"
)]
pub struct Arguments {
    /// The public keys of the ledger, as `ledger policy` prints them [default: those that were seen first]
    #[arg(long, value_name = "FILE", global = true)]
    policy: Option<PathBuf>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Append(entries::Append),
    Get(entries::Get),
    Follow(entries::Follow),
    Prove(publish::Prove),
    Checkpoint(publish::Checkpoint),
    Export(publish::Export),
    Verify(verify::Verify),
    /// Print the public keys of all epochs, with which anybody can verify proofs
    #[command(after_help = "Example:\n  quorate ledger policy --keyspace audit > audit.policy")]
    Policy,
    /// Accept the ledger that has a name now, after it was restored or created again
    #[command(
        after_help = "Compare the origin that it prints with the one that the operators have told you.

Example:
  quorate ledger trust --keyspace audit"
    )]
    Trust,
    /// Show the replicas, their keys and approvals, and the last blocks, as one replica sees them
    #[command(after_help = "Example:\n  quorate ledger status --keyspace audit")]
    Status,
    Key(operate::Key),
    Approve(operate::Approve),
    Erase(operate::Erase),
}

pub async fn run(Arguments { policy, command }: Arguments, global: &Global) -> Result<(), Failure> {
    let (mut output, policy) = (global.output()?, policy.as_deref());
    match command {
        Command::Verify(arguments) => verify::run(&arguments, policy, &mut output)?,
        Command::Key(arguments) => operate::key(&arguments, &mut output)?,
        Command::Status => operate::status(global, &mut output).await?,
        command => {
            let other = match command {
                Command::Trust => Other::Accept,
                Command::Policy => Other::Warn,
                _ => Other::Refuse,
            };
            let opened = Opened::new(global, policy, other).await?;
            let result = online(command, &opened, &mut output).await;
            opened.save();
            result?;
        }
    }
    output.flush()
}

async fn online(command: Command, opened: &Opened, output: &mut Output) -> Result<(), Failure> {
    match command {
        Command::Append(arguments) => entries::append(arguments, opened, output).await,
        Command::Get(arguments) => entries::get(arguments, opened, output).await,
        Command::Follow(arguments) => entries::follow(arguments, opened, output).await,
        Command::Prove(arguments) => publish::prove(&arguments, opened, output).await,
        Command::Checkpoint(arguments) => publish::checkpoint(&arguments, opened, output).await,
        Command::Export(arguments) => publish::export(&arguments, opened, output).await,
        Command::Approve(arguments) => operate::approve(&arguments, opened, output).await,
        Command::Erase(arguments) => operate::erase(&arguments, opened, output).await,
        Command::Policy | Command::Trust => {
            opened.ledger.local_checkpoint().await?;
            let (policy, is_trust) = (opened.policy(), matches!(command, Command::Trust));
            let text =
                if is_trust { format!("trusting {}", policy.origin()) } else { policy.to_string() };
            print(
                output,
                text.trim_end(),
                &serde_json::json!({"origin": policy.origin(), "policy": policy.to_string()}),
            );
            Ok(())
        }
        Command::Verify(_) | Command::Key(_) | Command::Status => {
            unreachable!("they verify no response")
        }
    }
}

/// Adds a result for people, or for programs.
fn print(output: &mut Output, text: impl AsRef<[u8]>, json: &serde_json::Value) {
    match output.format {
        super::output::Format::Json => output.line(json.to_string()),
        _ => output.line(text),
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        let Error::Unproven(unproven) = error else {
            return if let Error::Call(call) = error {
                call.into()
            } else {
                Failure::new(ERROR, error)
            };
        };
        let notes = [("earlier", &unproven.seen), ("offered", &unproven.offered)];
        let evidence = notes.iter().filter_map(|(which, note)| {
            Some(format!("\n\nThe {which} checkpoint:\n{}", note.as_ref()?))
        });
        Failure::new(ERROR, format!("{unproven}{}", String::from_iter(evidence).trim_end()))
    }
}

impl From<quorate_ledger::Error> for Failure {
    fn from(error: quorate_ledger::Error) -> Failure {
        Failure::new(ERROR, error)
    }
}
