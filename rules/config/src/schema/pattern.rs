//! Matches patterns with a limit on the work. No library does that for look-around and back-references.
//!
//! The crate `regex-automata` compiles the [translation](super::ecma) into automata. All paths through an automaton advance together,
//! so a pattern without look-around and back-references takes linear time.

use super::Budget;
use super::ecma::{self, Mark, Translation};
use crate::error::Error;
use regex_automata::nfa::thompson::{self, NFA, State};
use regex_automata::util::primitives::StateID;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// Most bytes of a compiled pattern. A few characters, such as `\p{L}{900}`, can take megabytes.
const MAX_BYTES: usize = super::MAX_PATTERN_BYTES;

pub struct Pattern {
    parts: Vec<Part>,
    /// The number of back-references.
    references: usize,
}

/// The expression, or the body of a look-around.
struct Part {
    automaton: NFA,
    /// The most bytes of a match, if there is a limit.
    longest: Option<usize>,
    /// What each group of the automaton does.
    steps: Vec<Step>,
}

#[derive(Clone, Copy)]
enum Step {
    Nothing,
    /// Records the text of a group at this index of [`Path::captured`].
    Capture(usize),
    /// Expects the text at this index of [`Path::captured`].
    Repeat(usize),
    Around {
        part: usize,
        is_behind: bool,
        is_negated: bool,
    },
}

/// One way through an automaton.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Path {
    state: StateID,
    /// The start and the end of each group that a back-reference names.
    captured: Vec<[usize; 2]>,
}

/// Translates a pattern. One that is not strict ECMA-262 keeps the meaning that it has for the crate `regex`, as in `(?i)a` and `[[:alpha:]]`.
fn read(text: &str) -> Result<Translation, String> {
    let parse = |part: &str| {
        regex_syntax::ast::parse::Parser::new()
            .parse(part)
            .map(drop)
            .map_err(|it| it.kind().to_string())
    };
    let translation = ecma::translate(text)
        .and_then(|it| it.parts.iter().try_for_each(|part| parse(part)).map(|()| it));
    if translation.as_ref().is_ok_and(|it| !it.is_loose) {
        return translation;
    }
    let other = ecma::with_classes(text);
    match parse(&other) {
        Ok(()) => Ok(Translation { parts: vec![other], ..Translation::default() }),
        Err(_) => translation,
    }
}

impl Pattern {
    /// Checks only the syntax of a pattern.
    pub fn check(text: &str) -> Result<(), String> {
        read(text).map(drop)
    }

    pub fn compile(text: &str) -> Result<Pattern, String> {
        let Translation { parts, marks, groups, .. } = read(text)?;
        let number = |group: &String| {
            let why = || {
                format!("a back-reference names {group}, which is no group outside of look-arounds")
            };
            groups.get(group).copied().ok_or_else(why)
        };
        let mut named = Vec::new();
        for mark in &marks {
            if let Mark::Reference(group) = mark {
                named.push(number(group)?);
            }
        }
        let index = |number| named.iter().position(|it| *it == number);
        let step = |name: Option<&str>| match *marks.get(name?.get(1..)?.parse::<usize>().ok()?)? {
            Mark::Group(number) => index(number).map(Step::Capture),
            Mark::Reference(ref group) => index(groups[group]).map(Step::Repeat),
            Mark::Around { part, is_behind, is_negated } => {
                Some(Step::Around { part, is_behind, is_negated })
            }
        };
        let mut pattern = Pattern { parts: Vec::new(), references: named.len() };
        let mut room = MAX_BYTES;
        for part in parts {
            let last_line = |error: String| error.lines().last().unwrap_or_default().to_owned();
            let tree = regex_syntax::parse(&part).map_err(|it| last_line(it.to_string()))?;
            let config = thompson::Config::new().nfa_size_limit(Some(room));
            let automaton =
                NFA::compiler().configure(config).build_from_hir(&tree).map_err(|error| {
                    let too_large =
                        format!("it exceeds the limit of {MAX_BYTES} bytes when it is compiled");
                    error.size_limit().map_or(error.to_string(), |_| too_large)
                })?;
            room = room.saturating_sub(automaton.memory_usage());
            let names = automaton.group_info().all_names();
            let steps = names.map(|(_, _, name)| step(name).unwrap_or(Step::Nothing)).collect();
            pattern.parts.push(Part { automaton, longest: tree.properties().maximum_len(), steps });
        }
        Ok(pattern)
    }

    pub fn bytes(&self) -> usize {
        self.parts.iter().map(|part| part.automaton.memory_usage()).sum()
    }

    /// Whether the pattern matches anywhere in the text.
    pub fn is_match(&self, text: &str, budget: &mut Budget) -> Result<bool, Error> {
        let last = if self.parts[0].automaton.is_always_start_anchored() { 0 } else { text.len() };
        let captured = vec![[0; 2]; self.references];
        Search { parts: &self.parts, text, budget }.run(0, 0..=last, None, &captured)
    }
}

struct Search<'a> {
    parts: &'a [Part],
    text: &'a str,
    budget: &'a mut Budget,
}

impl Search<'_> {
    /// Whether a part has a match that begins at one of `starts`, and ends at `end` if that is given.
    fn run(
        &mut self,
        part: usize,
        starts: RangeInclusive<usize>,
        end: Option<usize>,
        captured: &[[usize; 2]],
    ) -> Result<bool, Error> {
        let (Part { automaton, steps, .. }, bytes) = (&self.parts[part], self.text.as_bytes());
        let mut later: BTreeMap<usize, Vec<Path>> = BTreeMap::new();
        for at in *starts.start()..=end.unwrap_or(bytes.len()) {
            self.budget.spend(1)?;
            let (mut paths, mut seen) = (later.remove(&at).unwrap_or_default(), BTreeSet::new());
            if starts.contains(&at) && self.text.is_char_boundary(at) {
                paths.push(Path { state: automaton.start_anchored(), captured: captured.to_vec() });
            } else if at > *starts.end() && paths.is_empty() && later.is_empty() {
                break;
            }
            while let Some(mut path) = paths.pop() {
                self.budget.spend(1 + 4 * captured.len())?;
                let mut branch = |states: &[StateID]| {
                    if seen.insert(path.clone()) {
                        paths.extend(states.iter().map(|&state| Path { state, ..path.clone() }));
                    }
                    None
                };
                // The next state, and the number of bytes on the way to it.
                let next = match automaton.state(path.state) {
                    State::Match { .. } if end.is_none_or(|end| end == at) => return Ok(true),
                    State::Match { .. } | State::Fail => None,
                    State::Union { alternates } => branch(alternates),
                    State::BinaryUnion { alt1, alt2 } => branch(&[*alt1, *alt2]),
                    State::ByteRange { trans } => {
                        trans.matches(bytes, at).then_some((trans.next, 1))
                    }
                    State::Sparse(ranges) => ranges.matches(bytes, at).map(|next| (next, 1)),
                    State::Dense(table) => table.matches(bytes, at).map(|next| (next, 1)),
                    State::Look { look, next } => {
                        automaton.look_matcher().matches(*look, bytes, at).then_some((*next, 0))
                    }
                    State::Capture { next, group_index, slot, .. } => {
                        let (step, is_end) =
                            (steps[group_index.as_usize()], slot.as_usize() % 2 == 1);
                        self.pass(step, is_end, at, &mut path.captured)?
                            .map(|length| (*next, length))
                    }
                };
                match next {
                    Some((state, 0)) => paths.push(Path { state, ..path }),
                    Some((state, length)) => {
                        later.entry(at + length).or_default().push(Path { state, ..path })
                    }
                    None => {}
                }
            }
        }
        Ok(false)
    }

    /// Passes the start or the end of a group. Returns the number of bytes that this takes, or `None` if the path ends here.
    fn pass(
        &mut self,
        step: Step,
        is_end: bool,
        at: usize,
        captured: &mut [[usize; 2]],
    ) -> Result<Option<usize>, Error> {
        match (step, is_end) {
            (Step::Capture(index), false) => captured[index] = [at, at],
            (Step::Capture(index), true) => captured[index][1] = at,
            (Step::Repeat(index), false) => {
                let earlier = &self.text[captured[index][0]..captured[index][1]];
                self.budget.spend(earlier.len() / 64)?;
                return Ok(self.text[at..].starts_with(earlier).then_some(earlier.len()));
            }
            (Step::Around { part, is_behind, is_negated }, false) => {
                let reach = if is_behind { self.parts[part].longest.unwrap_or(at) } else { 0 };
                let found = self.run(
                    part,
                    at.saturating_sub(reach)..=at,
                    is_behind.then_some(at),
                    captured,
                )?;
                return Ok((found != is_negated).then_some(0));
            }
            (Step::Nothing, _) | (Step::Repeat(_) | Step::Around { .. }, true) => {}
        }
        Ok(Some(0))
    }
}
