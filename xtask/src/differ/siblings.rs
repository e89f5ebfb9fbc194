//! Detects transactions whose nested transactions put and delete the same key.
//!
//! etcd refuses such sibling transactions in one order and not in the other, and our server refuses both
//! (docs/reference/etcd-differences.md). So they are not sent, and neither are transactions that put a key into the
//! tail that they delete.

use bytes::Bytes;
use quorate_wire::etcd::etcdserverpb::request_op::Request;
use quorate_wire::etcd::etcdserverpb::{RequestOp, TxnRequest};

/// Whether a transaction puts a key and deletes the open-ended range that contains it. The checks of etcd and of our
/// server both miss such a delete, but the results differ. A put that keeps the value or lease of a key deleted by then
/// crashes etcd, also at every later start (`index out of range` in `txn.put`, 3.7.3). And watchers get the pair before
/// the transaction as the previous one, and from our server the one before the operation.
pub fn puts_into_tail(txn: &TxnRequest) -> bool {
    let mut touched = Touched::default();
    touched.add(&txn.success);
    touched.add(&txn.failure);
    touched.deletes.retain(|(_, to)| to == "\0");
    touched.meets(&touched)
}

/// The keys that a list of operations may put, and the ranges that it may delete.
#[derive(Default)]
struct Touched {
    puts: Vec<Bytes>,
    deletes: Vec<(Bytes, Bytes)>,
}

impl Touched {
    fn add(&mut self, operations: &[RequestOp]) {
        for RequestOp { request } in operations {
            match request {
                Some(Request::RequestPut(put)) => self.puts.push(put.key.clone()),
                Some(Request::RequestDeleteRange(delete)) => {
                    self.deletes.push((delete.key.clone(), delete.range_end.clone()));
                }
                Some(Request::RequestTxn(txn)) => {
                    self.add(&txn.success);
                    self.add(&txn.failure);
                }
                Some(Request::RequestRange(_)) | None => {}
            }
        }
    }

    fn meets(&self, other: &Touched) -> bool {
        self.puts.iter().any(|key| other.deletes.iter().any(|(from, to)| covers(from, to, key)))
    }
}

fn covers(from: &Bytes, to: &Bytes, key: &Bytes) -> bool {
    match to.as_ref() {
        b"" => key == from,
        b"\0" => key >= from,
        _ => key >= from && key < to,
    }
}

/// Whether one transaction puts a key that a sibling transaction deletes, at any depth. etcd refuses that in one order
/// only. The two branches of a transaction count as siblings, because etcd's check visits both.
pub fn siblings_meet(txn: &TxnRequest) -> bool {
    [&txn.success, &txn.failure].into_iter().any(|branch| {
        let mut parts: Vec<Touched> = Vec::new();
        for RequestOp { request } in branch {
            let Some(Request::RequestTxn(inner)) = request else { continue };
            if siblings_meet(inner) {
                return true;
            }
            for branch in [&inner.success, &inner.failure] {
                let mut touched = Touched::default();
                touched.add(branch);
                parts.push(touched);
            }
        }
        parts.iter().enumerate().any(|(index, part)| {
            parts.iter().enumerate().any(|(other, beside)| index != other && part.meets(beside))
        })
    })
}
