//! The messages of gossip between members. Builds from level 7 on read them.

use crate::binary::{Malformed, Read, finish, get_count, get_u8, get_u64, put_u64};
use bytes::{BufMut, Bytes, BytesMut};
use quorate_base::NodeId;
use quorate_swim::{Body, Claim, Message, State, Update};

/// Writes a message as the body of a frame.
pub fn put_message(out: &mut BytesMut, message: &Message) {
    let (kind, numbers) = match message.body {
        Body::Ping { number } => (0, [Some(number), None]),
        Body::PingRequest { number, target } => (1, [Some(number), Some(target.0)]),
        Body::Ack { number } => (2, [Some(number), None]),
        Body::Nack { number } => (3, [Some(number), None]),
        Body::Sync => (4, [None, None]),
        Body::Table => (5, [None, None]),
        Body::Leave => (6, [None, None]),
    };
    out.put_u8(kind);
    numbers.into_iter().flatten().for_each(|number| put_u64(out, number));
    put_u64(out, message.incarnation);
    put_u64(out, message.updates.len() as u64);
    for Update { member, claim } in &message.updates {
        put_u64(out, member.0);
        put_u64(out, claim.incarnation);
        out.put_u8(match claim.state {
            State::Alive => 0,
            State::Suspect => 1,
            State::Dead => 2,
            State::Left => 3,
        });
    }
}

/// Reads a message.
pub fn get_message(mut input: Bytes) -> Read<Message> {
    let kind = get_u8(&mut input, "kind of gossip")?;
    let mut next = || get_u64(&mut input, "number in gossip");
    let body = match kind {
        0 => Body::Ping { number: next()? },
        1 => Body::PingRequest { number: next()?, target: NodeId(next()?) },
        2 => Body::Ack { number: next()? },
        3 => Body::Nack { number: next()? },
        4 => Body::Sync,
        5 => Body::Table,
        6 => Body::Leave,
        _ => return Err(Malformed { what: "kind of gossip" }),
    };
    let incarnation = next()?;
    let count = get_count(&mut input, "number of claims")?;
    let updates = (0..count).map(|_| get_update(&mut input)).collect::<Read<_>>()?;
    finish(&input, "gossip: bytes after its end")?;
    Ok(Message { body, incarnation, updates })
}

fn get_update(input: &mut Bytes) -> Read<Update> {
    let member = NodeId(get_u64(input, "member id")?);
    let incarnation = get_u64(input, "incarnation")?;
    let state = match get_u8(input, "state of a member")? {
        0 => State::Alive,
        1 => State::Suspect,
        2 => State::Dead,
        3 => State::Left,
        _ => return Err(Malformed { what: "state of a member" }),
    };
    Ok(Update { member, claim: Claim { incarnation, state } })
}
