//! The command line of `config`.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};

use crate::ctl::units::parse_duration;

/// Changes, compares, releases and rolls back configuration; runs programs with it
#[derive(Debug, Args)]
#[command(after_help = "Examples:
  quorate config set PORT=8080 LOG=info    # changes both keys at once
  quorate config run -- ./server           # the keys are its environment; a change restarts it
  quorate config history                   # who changed what, and when
  quorate config rollback                  # undoes the last change")]
pub struct Arguments {
    /// The app: a named set of keys with its own versions
    #[arg(long, short, global = true, env = "QUORATE_APP", default_value = "default")]
    pub app: String,
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Sets keys, all at once
    #[command(after_help = "Examples:
  quorate config set PORT 8080
  quorate config set --app web PORT=8080 LOG=info -m 'move to 8080'
  quorate config set --secret TLS_KEY < key.pem
  quorate config set LOG=debug --percent 10   # then: widen, promote or abort")]
    Set {
        /// KEY=VALUE pairs; or one KEY and its VALUE; or one KEY whose value is the standard input
        #[arg(required = true, value_name = "KEY=VALUE", allow_negative_numbers = true)]
        words: Vec<String>,
        /// Keys to remove in the same change
        #[arg(long, value_name = "KEYS", value_delimiter = ',')]
        unset: Vec<String>,
        #[command(flatten)]
        edit: EditFlags,
    },
    /// Sets the keys of a .env, .properties or JSON file, all at once
    #[command(after_help = "Examples:
  quorate config import .env --secret=DB_PASSWORD,API_TOKEN
  quorate config import settings.json --replace
  quorate config import --format properties - < application.properties")]
    Import {
        /// The file, or - for the standard input
        file: PathBuf,
        /// The format of the file [default: by its name and its content]
        #[arg(long)]
        format: Option<FileFormat>,
        /// Remove the keys that the file does not have
        #[arg(long)]
        replace: bool,
        #[command(flatten)]
        edit: EditFlags,
    },
    /// Prints the value of a key, even of a secret
    #[command(
        after_help = "Examples:\n  quorate config get PORT\n  quorate config get PORT --version 3"
    )]
    Get {
        /// The key; without one, lists all keys
        #[arg(id = "name", value_name = "KEY")]
        key: Option<String>,
        #[command(flatten)]
        read: ReadFlags,
    },
    /// Lists the keys, with secrets masked
    #[command(
        after_help = "Examples:\n  quorate config list\n  quorate config list --instance web-1 -w json"
    )]
    List {
        /// Show the values of secrets
        #[arg(long)]
        reveal: bool,
        #[command(flatten)]
        read: ReadFlags,
    },
    /// Removes keys, or a whole app with its versions
    #[command(
        after_help = "Examples:\n  quorate config delete LOG\n  quorate config delete --app web --all"
    )]
    Delete {
        /// The keys to remove
        #[arg(required_unless_present = "all")]
        keys: Vec<String>,
        /// Delete the app with all its versions; this cannot be rolled back
        #[arg(long, conflicts_with_all = ["keys", "instances", "percent", "comment"])]
        all: bool,
        #[command(flatten)]
        stage: AudienceFlags,
        #[command(flatten)]
        change: ChangeFlags,
    },
    /// Shows who changed what and when, newest first
    #[command(after_help = "Examples:\n  quorate config history\n  quorate config history PORT")]
    History {
        /// Only changes of these keys
        keys: Vec<String>,
    },
    /// Compares two versions
    #[command(after_help = "Examples:
  quorate config diff          # the last change of values, and the staged release
  quorate config diff 3        # version 3 and the newest one
  quorate config diff PORT 3 5")]
    Diff {
        /// Keys to compare [default: all], and up to two versions
        #[arg(value_name = "KEY|VERSION")]
        words: Vec<String>,
    },
    /// Restores the values of an earlier version, as a new version
    #[command(after_help = "Examples:
  quorate config rollback          # undoes the last change of values
  quorate config rollback 3        # all keys as in version 3
  quorate config rollback PORT 3   # only this key")]
    Rollback {
        /// Keys to restore [default: all], and the version
        #[arg(value_name = "KEY|VERSION")]
        words: Vec<String>,
        #[command(flatten)]
        change: ChangeFlags,
    },
    /// Sets, prints or removes the JSON Schema that the keys must satisfy
    #[command(
        after_help = "Examples:\n  quorate config schema schema.json\n  quorate config schema --remove"
    )]
    Schema {
        /// The new schema, or - for the standard input; without a file, prints the schema
        file: Option<PathBuf>,
        /// Remove the schema
        #[arg(long, conflicts_with = "file")]
        remove: bool,
        #[command(flatten)]
        change: ChangeFlags,
    },
    /// Gives the staged release to more instances
    #[command(after_help = "Example:\n  quorate config widen --percent 50")]
    Widen {
        #[command(flatten)]
        audience: AudienceFlags,
        #[command(flatten)]
        change: ChangeFlags,
    },
    /// Gives the staged release to all instances
    #[command(after_help = "Example:\n  quorate config promote -m 'no errors for an hour'")]
    Promote(ChangeFlags),
    /// Takes the staged release back
    #[command(after_help = "Example:\n  quorate config abort -m 'latency doubled'")]
    Abort(ChangeFlags),
    /// Lists the apps
    #[command(after_help = "Example:\n  quorate config apps")]
    Apps,
    /// Prints the keys now and after every change
    #[command(after_help = "Example:\n  quorate config watch --instance web-1 -w json")]
    Watch {
        /// Follow the values of this instance, which may be in a staged release
        #[arg(long)]
        instance: Option<String>,
        /// Show the values of secrets
        #[arg(long)]
        reveal: bool,
    },
    /// Runs a program with the keys as environment and files; restarts or signals it on a change
    #[command(
        after_help = "The program gets the signals of this process, and this process ends with the program's exit code.
While the cluster is unreachable, the program keeps running with the values that it has.

Examples:
  quorate config run -- ./server
  quorate config run --app web --dir /run/web --signal HUP -- nginx -c /run/web/nginx.conf"
    )]
    Run(RunFlags),
}

#[derive(Debug, Args)]
pub struct ChangeFlags {
    /// The reason for the change, which `config history` shows
    #[arg(long, short = 'm')]
    pub comment: Option<String>,
    /// Fail with exit code 7 unless this is the newest version (0: the app must not exist)
    #[arg(long, value_name = "VERSION")]
    pub if_version: Option<u64>,
}

#[derive(Debug, Args)]
pub struct AudienceFlags {
    /// Release the change to these instances first
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub instances: Vec<String>,
    /// Release the change to this percentage of the instances first
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=100))]
    pub percent: Option<u32>,
}

#[derive(Debug, Args)]
pub struct EditFlags {
    /// Mask the values in lists, history and diffs: all of this change, or those of --secret=KEYS
    #[arg(long, value_name = "KEYS", num_args = 0..=1, require_equals = true, value_delimiter = ',')]
    pub secret: Option<Vec<String>>,
    #[command(flatten)]
    pub stage: AudienceFlags,
    #[command(flatten)]
    pub change: ChangeFlags,
}

#[derive(Debug, Args)]
pub struct ReadFlags {
    /// Read this version [default: the newest]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    pub version: Option<u64>,
    /// Read as this instance, which may be in a staged release
    #[arg(long)]
    pub instance: Option<String>,
}

#[derive(Debug, Args)]
pub struct RunFlags {
    /// The program and its arguments
    #[arg(required = true)]
    pub command: Vec<OsString>,
    /// Name of this instance, for staged releases [default: the host name]
    #[arg(long, env = "QUORATE_INSTANCE")]
    pub instance: Option<String>,
    /// Also write each key as a file in this directory, until the program ends
    #[arg(long)]
    pub dir: Option<PathBuf>,
    /// On a change, replace the files and send this signal instead of restarting the program (NONE: only replace the
    /// files)
    #[arg(long, requires = "dir", ignore_case = true)]
    pub signal: Option<Reload>,
    /// How long the program may take to end at a restart, before it is killed
    #[arg(long, default_value = "10s", value_parser = parse_duration)]
    pub grace: Duration,
    /// Leave ETCDCTL_USER, ETCDCTL_PASSWORD and ETCDCTL_AUTH_JWT_TOKEN in the program's environment
    #[arg(long)]
    pub pass_login: bool,
}

/// The formats that `import` reads.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum FileFormat {
    Env,
    Properties,
    Json,
}

/// The signals that tell a program to read its files again.
#[derive(Debug, Clone, Copy, ValueEnum)]
#[value(rename_all = "UPPER")]
pub enum Reload {
    #[value(alias = "SIGHUP")]
    Hup,
    #[value(alias = "SIGUSR1")]
    Usr1,
    #[value(alias = "SIGUSR2")]
    Usr2,
    None,
}
