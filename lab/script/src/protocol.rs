//! Runs stories of any protocol: [`Scripted`] says how.
//!
//! | verb | what happens |
//! |---|---|
//! | `nodes 3 [seed=1] …` | starts nodes 1 to 3 with empty journals; further arguments are settings of the protocol |
//! | `VERB 1 …` | a request of the protocol to node 1 |
//! | `journal 1 hold`, `journal 1 sync 1`, `journal 1 release` | holds writes back; makes some durable; makes all durable |
//! | `crash 1 [survivors=0]`, `restart 1` | a power failure; a restart from the journal |
//! | `journal 1 keep 2` | puts an older copy of the journal, with its first writes, into a node that is down |
//! | `inspect 1` | shows the state of a node |
//! | `expect 1 KEY=VALUE` | fails the story when false |
//! | `deliver`, `drop`, `advance`, `partition`, … | the network and the time: see `network.rs` |
//!
//! Keys of `expect` are `up`, `events` (all events of the node, separated by spaces), `journal` (the number of durable
//! writes), and those of the protocol. A story also fails when [`Scripted::check`] finds a violation, unless it ends
//! with `violation WORDS`, which expects one.

use crate::network::Shelves;
use crate::recording::StoryEvent;
use crate::{Fallible, args};
use goldenscript::{Argument, Block, Command, Context};
use quorate_base::{Input, NodeId, Protocol, Turn};
use quorate_cluster::{Args, Scripted, Stage, Wires};
use std::collections::BTreeSet;

/// The most nodes of a story.
const MOST_NODES: u64 = 100;

/// Runs one story of nodes of any protocol.
#[derive(Debug)]
pub struct ProtocolStory<S: Scripted> {
    wires: Option<Wires<S>>,
    shelves: Shelves<<S::Protocol as Protocol>::Message>,
    /// What happened in each block of the script.
    pub(crate) blocks: Vec<Vec<StoryEvent>>,
}

impl<S: Scripted> Default for ProtocolStory<S> {
    fn default() -> ProtocolStory<S> {
        ProtocolStory { wires: None, shelves: Shelves::default(), blocks: vec![Vec::new()] }
    }
}

impl<S: Scripted> goldenscript::Runner for ProtocolStory<S> {
    type Command = Command;

    fn start_block(&mut self, _block: &Block) -> Fallible<String> {
        self.blocks.push(Vec::new());
        Ok(String::new())
    }

    fn run(&mut self, command: &Command, _context: &Context) -> Fallible<String> {
        let args = args(command);
        let events = self.blocks.last_mut().expect("there is one from the beginning");
        if command.name == "nodes" {
            let (seed, count) = (args.key("seed")?.unwrap_or(1), args.number(0)?);
            if !(1..=MOST_NODES).contains(&count) {
                return Err(format!("a story has 1 to {MOST_NODES} nodes, not {count}").into());
            }
            self.wires = Some(Wires::start(count, S::settings(&args)?, seed));
            events.push(StoryEvent::Nodes(count));
            return Ok(String::new());
        }
        let wires = self.wires.as_mut().ok_or("a story begins with `nodes`")?;
        wires.trace.clear();
        events.push(StoryEvent::Command(command.to_string()));
        let cut = wires.cut().clone();
        let said = match self.shelves.act(wires, &args)? {
            Some(said) => said,
            None => act(wires, command, &args)?,
        };
        let steps = std::mem::take(&mut wires.trace);
        let mut lines: Vec<String> = steps.iter().map(ToString::to_string).collect();
        events.extend(cuts(&cut, wires.cut()));
        events.extend(steps.into_iter().map(StoryEvent::Step));
        if args.verb == "violation" {
            events.push(StoryEvent::Violation(said.clone()));
        }
        lines.extend((!said.is_empty()).then_some(said));
        Ok(lines.join("\n"))
    }

    fn end_script(&mut self) -> Fallible<()> {
        let wires = self.wires.as_ref().ok_or("a story begins with `nodes`")?;
        wires.violation.clone().map_or(Ok(()), |violation| Err(violation.into()))
    }
}

/// The directions that a command has cut or restored.
fn cuts(
    before: &BTreeSet<(NodeId, NodeId)>,
    after: &BTreeSet<(NodeId, NodeId)>,
) -> Vec<StoryEvent> {
    let cut = after.difference(before).map(|(from, to)| StoryEvent::Cut(*from, *to));
    cut.chain(before.difference(after).map(|(from, to)| StoryEvent::Mend(*from, *to))).collect()
}

fn act<S: Scripted>(wires: &mut Wires<S>, command: &Command, args: &Args) -> Fallible<String> {
    if args.verb == "violation" {
        let words = args.words.join(" ");
        return match wires.violation.take() {
            Some(found) if found.contains(&words) => Ok(found),
            found => Err(format!("the violation is {found:?}, not {words:?}").into()),
        };
    }
    let id = args
        .node(0)
        .map_err(|_| format!("`{command}` names no node, or `{}` is no command", args.verb))?;
    if !wires.nodes.contains_key(&id) {
        return Err(format!("{id} does not exist").into());
    }
    match (args.verb, args.word(1).unwrap_or("")) {
        ("journal", "hold") => wires.hold(id, true),
        ("journal", "release") => wires.hold(id, false),
        ("journal", "sync") => wires.sync(id, args.word(2).map_or(Ok(1), str::parse)?),
        ("journal", "keep") if wires.node(id).turn.is_none() => {
            wires.node(id).journal.truncate(args.word(2)?.parse()?);
        }
        ("crash", _) => wires.crash(id, args.key("survivors")?.unwrap_or(0)),
        ("restart", _) => wires.restart(id),
        ("inspect", _) => {
            let turn = wires.node(id).turn.as_ref();
            return Ok(turn.map_or("down".to_owned(), |turn| format!("{:?}", turn.protocol())));
        }
        ("expect", _) => return expect(wires, id, command),
        (verb, _) => {
            let rest = Args { words: args.words[1..].to_vec(), ..args.clone() };
            let request = S::request(&rest)?.ok_or_else(|| format!("unknown verb `{verb}`"))?;
            wires.feed(id, Input::Request(request));
        }
    }
    Ok(String::new())
}

/// Fails unless all expectations of the command hold.
fn expect<S: Scripted>(wires: &mut Wires<S>, id: NodeId, command: &Command) -> Fallible<String> {
    let node = wires.node(id);
    let mut wrong = Vec::new();
    let mut checked = 0;
    for argument in &command.args {
        let Argument::KeyValue(key, want) = argument else { continue };
        let is = match key.as_str() {
            "up" => node.turn.is_some().to_string(),
            "journal" => node.journal.len().to_string(),
            "events" => {
                let events = node.events.iter().map(|event| format!("{event:?}"));
                events.collect::<Vec<_>>().join(" ")
            }
            _ => {
                let protocol = node.turn.as_ref().map(Turn::protocol);
                let protocol = protocol.ok_or_else(|| format!("{id} is down"))?;
                S::look(protocol, key).ok_or_else(|| format!("a node has no `{key}`"))?
            }
        };
        checked += 1;
        if is != *want {
            wrong.push(format!("{key} is {is}, not {want}"));
        }
    }
    match (wrong.is_empty(), checked) {
        (true, 0) => Err("what is expected?".into()),
        (true, _) => Ok("as expected".to_owned()),
        (false, _) => Err(format!("{command}: {}", wrong.join("; ")).into()),
    }
}
