//! The target for gossip between members.

use bytes::{Bytes, BytesMut};
use quorate_base::{Dice, Instant, NodeId};
use quorate_swim::{Body, Claim, Gossip, Message, State, Update};
use quorate_wire::gossip::{get_message, put_message};
use std::collections::BTreeSet;
use std::time::Duration;

use crate::Target;

/// One message, which a member then handles.
pub const GOSSIP_MESSAGE: Target = Target {
    name: "gossip_message",
    reads: "a message of gossip between members",
    words: &[],
    seeds,
    run: |input| {
        let Ok(message) = get_message(Bytes::copy_from_slice(input)) else { return };
        assert_eq!(get_message(encoded(&message)).expect("our own message"), message);
        let (now, peers) = (Instant(0), BTreeSet::from([NodeId(2), NodeId(3)]));
        let gossip = Gossip::new(NodeId(1), Duration::from_secs(1), Dice::new(1), now);
        let mut gossip = gossip.expect("a valid period");
        gossip.set_peers(now, &peers);
        let mut sent = gossip.receive(now, NodeId(2), message);
        for _ in 0..30 {
            sent.extend(gossip.tick(gossip.next_timeout()));
        }
        let mut claims = sent.iter().flat_map(|(_, message)| &message.updates);
        assert!(claims.all(|it| peers.contains(&it.member)), "gossip added a member");
        assert_eq!(gossip.avoided(), peers, "a message keeps a silent member alive");
    },
};

fn encoded(message: &Message) -> Bytes {
    let mut out = BytesMut::new();
    put_message(&mut out, message);
    out.freeze()
}

fn seeds() -> Vec<Vec<u8>> {
    let update =
        |(id, state)| Update { member: NodeId(id), claim: Claim { incarnation: 2, state } };
    let updates =
        [(1, State::Suspect), (2, State::Left), (3, State::Dead), (4, State::Alive)].map(update);
    let (number, target) = (7, NodeId(3));
    let bodies = [
        Body::Ping { number },
        Body::PingRequest { number, target },
        Body::Ack { number },
        Body::Nack { number },
        Body::Sync,
        Body::Table,
        Body::Leave,
    ];
    let seed =
        |body| encoded(&Message { body, incarnation: 3, updates: updates.to_vec() }).to_vec();
    bodies.map(seed).to_vec()
}
