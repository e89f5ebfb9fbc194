//! Causal keyspaces in the laboratory: two of them on the same members, with sessions that move between members and keyspaces.

mod older_copy;
mod script;
mod sessions;
mod simulation;

use super::member::{Member, MemberEvent, MemberRequest};
use bytes::Bytes;
use quorate_base::{Input, Instant, Out, Protocol};
use quorate_eventual::Message;

/// Stands for the protocol in stories and simulations.
#[derive(Debug)]
pub struct CausalKeyspaceLab;

/// A member with two keyspaces, which share its disk and its network. Each message, request, write and event has the index of its keyspace.
pub struct TwoKeyspaces([Member; 2]);

impl Protocol for TwoKeyspaces {
    type Message = (usize, Message);
    type Request = (usize, MemberRequest);
    type Write = (usize, Bytes);
    type Event = (usize, MemberEvent);

    fn step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) {
        let inputs = match input {
            Input::Request((at, request)) => vec![(at, Input::Request(request))],
            Input::Received { from, message: (at, message) } => {
                vec![(at, Input::Received { from, message })]
            }
            Input::Durable(ticket) => {
                vec![(0, Input::Durable(ticket)), (1, Input::Durable(ticket))]
            }
            Input::Timeout => vec![(0, Input::Timeout), (1, Input::Timeout)],
        };
        for (at, input) in inputs {
            let mut inner = Out::after(out.last_ticket());
            self.0[at].step(now, input, &mut inner);
            out.absorb(
                &mut inner,
                |it| (at, it),
                |it| (at, it),
                |event, events| events.push((at, event)),
            );
        }
    }

    fn next_timeout(&self) -> Option<Instant> {
        self.0.iter().filter_map(Member::next_timeout).min()
    }
}
