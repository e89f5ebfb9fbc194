//! Tests of the command line as a whole.

use super::*;

fn parse(line: &[&str]) -> Result<Arguments, clap::Error> {
    let command = command_line(true);
    let words = line.iter().map(OsString::from).collect();
    let words = without_values_of_switches(command.clone(), words);
    Arguments::from_arg_matches(&command.try_get_matches_from(words)?)
}

#[test]
fn the_command_line_is_consistent() {
    command_line(true).debug_assert();
    command_line(false).debug_assert();
}

#[test]
fn the_last_of_equal_flags_counts() {
    let line = "etcdctl -w simple get k --rev 1 --hex --endpoints a:1 -w fields --hex --rev 2 -w json --endpoints b:1";
    let arguments = parse(&line.split(' ').collect::<Vec<_>>()).expect("fine");
    assert_eq!(arguments.global.output().expect("exists").format, output::Format::Json);
    assert_eq!(arguments.global.endpoints().expect("given"), ["a:1", "b:1"], "a list grows");
}

#[test]
fn flags_stand_where_they_like() {
    for line in [
        &["etcdctl", "--endpoints", "a:1", "-wjson", "get", "k"][..],
        &["etcdctl", "get", "k", "--endpoints=a:1", "-w", "json"],
        &["etcdctl", "get", "--write-out=json", "--hex=true", "k", "--endpoints", "a:1"],
    ] {
        let arguments = parse(line).expect("fine");
        assert_eq!(arguments.global.endpoints().expect("given"), ["a:1"]);
        assert_eq!(arguments.global.output().expect("exists").format, output::Format::Json);
        assert!(matches!(arguments.command, Command::Get(_)));
    }
}

#[test]
fn gos_ways_of_writing_flags_are_understood() {
    assert!(parse(&["etcdctl", "get", "k", "--rev", "-1"]).is_ok());
    assert!(parse(&["etcdctl", "memb", "list"]).is_ok(), "commands may be shortened");
    let hex = |word: &str| {
        parse(&["etcdctl", "get", "k", word]).expect("fine").global.output().expect("simple").hex
    };
    assert!(hex("--hex") && hex("--hex=true") && hex("--hex=1"));
    assert!(!hex("--hex=false"));
    assert!(parse(&["etcdctl", "get", "k", "--hex=maybe"]).is_err());
    let kept = [
        "etcdctl watch k -- tool --hex=false",
        // `--prefix` is a boolean flag in other commands but takes a value here.
        "etcdctl make-mirror there --prefix=0",
        "etcdctl --user get check perf --prefix=true",
        "etcdctl user add alice --interactive=false",
    ];
    let without = |line: &str| {
        let words = line.split(' ').map(OsString::from).collect();
        let words = without_values_of_switches(command_line(true), words);
        words.iter().map(|word| word.to_string_lossy().into_owned()).collect::<Vec<_>>().join(" ")
    };
    for line in kept {
        assert_eq!(without(line), line);
    }
    assert_eq!(without("etcdctl --user lock get k --prefix=0"), "etcdctl --user lock get k");
    assert_eq!(without("etcdctl -w json wat k --prefix=t"), "etcdctl -w json wat k --prefix");
}

#[test]
fn what_is_no_command_or_flag_is_an_error() {
    assert!(parse(&["etcdctl", "nosuch"]).is_err());
    assert!(parse(&["etcdctl", "get", "--nosuch"]).is_err());
    assert!(parse(&["etcdctl", "get", "k", "--rev", "x"]).is_err());
    assert!(parse(&["etcdctl", "get", "k", "--command-timeout", "5"]).is_err());
}

#[test]
fn a_group_of_commands_explains_itself() {
    let words = |line: &str| line.split(' ').map(OsString::from).collect::<Vec<_>>();
    let help = help_of(command_line(true), &words("etcdctl --hex lease"));
    assert!(help.contains("timetolive") && !help.contains("compaction"), "{help}");
    assert!(!help.contains("--endpoints"), "shared flags are listed by `options`: {help}");
    assert!(help_of(command_line(false), &words("quorate")).contains("compaction"));
    let error = parse(&["etcdctl", "lease", "--hex"]).expect_err("no command");
    assert_eq!(error.kind(), ErrorKind::MissingSubcommand);
}

#[test]
fn every_command_has_an_example() {
    fn look(path: &str, command: &clap::Command) {
        for below in command.get_subcommands() {
            look(&format!("{path} {}", below.get_name()), below);
        }
        let name = path.trim();
        let explains_itself = ["options", "version"].contains(&name);
        if !name.is_empty() && !command.has_subcommands() && !explains_itself {
            let help = command.clone().render_help().to_string();
            assert!(help.contains("Example"), "{name} --help has no example:\n{help}");
        }
    }
    look("", &Arguments::command());
}

#[test]
fn every_command_is_tried_in_every_format() {
    fn look(path: &str, command: &clap::Command) {
        for below in command.get_subcommands() {
            look(format!("{path} {}", below.get_name()).trim(), below);
        }
        let lines = include_str!("../../../../tests/product/safety/inputs/commands.txt").lines();
        let mut lines = lines.map(|line| line.trim_start_matches(['~', '!', ' ']));
        assert!(lines.any(|line| line.starts_with(path)), "commands.txt has no line for {path}");
    }
    look("", &Arguments::command());
}

#[test]
fn the_help_names_every_command() {
    let help = include_str!("help.txt");
    for command in Arguments::command().get_subcommands() {
        assert!(help.contains(&format!("\n  {} ", command.get_name())), "{}", command.get_name());
    }
}
