//! The bytes of messages, journal records and blocks: fields in their order, and a number before each case.
//!
//! Numbers have seven bits in a byte, and lists follow their length. A new form of anything is a new case.

use crate::note::Note;
use crate::policy::{Policy, Roster};
use crate::tree::Hash;
use bytes::Bytes;
use quorate_base::NodeId;
pub(crate) use quorate_crdt::{DecodeError, Input};
use quorate_crdt::{write_list, write_number};
use quorate_pbft::{
    self as pbft, Certificate, Checkpoint, ClientRequest, Digest, NewView, Phase, Signature,
    Signed, State, ViewChange, Vote,
};
use std::collections::BTreeMap;

pub(crate) type Decoded<T> = Result<T, DecodeError>;

pub(crate) trait Wire: Sized {
    fn put(&self, into: &mut Vec<u8>);
    fn get(from: &mut Input<'_>) -> Decoded<Self>;

    fn encoded(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.put(&mut bytes);
        bytes
    }

    fn decoded(bytes: &Bytes) -> Decoded<Self> {
        let mut from = Input::shared(bytes);
        let value = Self::get(&mut from)?;
        if from.remaining() == 0 { Ok(value) } else { Err(DecodeError::NotCanonical) }
    }
}

/// Implements [`Wire`] by two expressions.
macro_rules! wire {
    ($type:ty $(, $generic:ident)*: |$it:pat_param, $into:ident| $put:expr, |$from:ident| $get:expr) => {
        impl<$($generic: $crate::wire::Wire),*> $crate::wire::Wire for $type {
            fn put(&self, $into: &mut Vec<u8>) {
                let $it = self;
                $put
            }

            fn get($from: &mut $crate::wire::Input<'_>) -> $crate::wire::Decoded<Self> {
                $get
            }
        }
    };
}

/// Implements [`Wire`] for a struct.
macro_rules! fields {
    ($type:ty $(, $generic:ident)*: $($field:tt),*) => {
        $crate::wire::wire!($type $(, $generic)*:
            |it, into| { $(it.$field.put(into);)* },
            |from| Ok(Self { $($field: $crate::wire::Wire::get(from)?),* }));
    };
}

/// Implements [`Wire`] for an enum.
macro_rules! cases {
    ($type:ty: $($number:literal $case:ident $({ $($field:ident),* })? $(($item:ident))?),*) => {
        $crate::wire::wire!($type:
            |it, into| match it {
                $(Self::$case $({ $($field),* })? $(($item))? => {
                    into.push($number);
                    $($($field.put(into);)*)?
                    $($item.put(into);)?
                })*
            },
            |from| match from.take(1)?[0] {
                $($number => {
                    $($(let $field = $crate::wire::Wire::get(from)?;)*)?
                    $(let $item = $crate::wire::Wire::get(from)?;)?
                    Ok(Self::$case $({ $($field),* })? $(($item))?)
                })*
                found => Err($crate::wire::DecodeError::UnknownFormat { found }),
            });
    };
}

pub(crate) use {cases, fields, wire};

fn put_bytes(bytes: &[u8], into: &mut Vec<u8>) {
    (bytes.len() as u64).put(into);
    into.extend_from_slice(bytes);
}

fn parsed<T: std::str::FromStr>(from: &mut Input<'_>) -> Decoded<T> {
    let bytes = Bytes::get(from)?;
    let text = std::str::from_utf8(&bytes).map_err(|_| DecodeError::NotUtf8)?;
    text.parse().map_err(|_| DecodeError::NotCanonical)
}

impl<const N: usize> Wire for [u8; N] {
    fn put(&self, into: &mut Vec<u8>) {
        into.extend_from_slice(self);
    }

    fn get(from: &mut Input<'_>) -> Decoded<Self> {
        Ok(from.take(N)?.try_into().expect("so many were taken"))
    }
}

wire!(u64: |it, into| write_number(u128::from(*it), into), |from| from.number());
wire!(bool: |it, into| into.push(u8::from(*it)), |from| Ok(from.take(1)? != [0]));
wire!(Bytes: |it, into| put_bytes(it, into), |from| from.number().and_then(|it| from.take_bytes(it)));
wire!(Vec<u8>: |it, into| put_bytes(it, into), |from| Bytes::get(from).map(Vec::from));
wire!(Vec<T>, T: |it, into| write_list(it.iter(), into, T::put), |from| from.list(T::get));
wire!(pbft::Batch: |it, into| write_list(it.iter(), into, Wire::put), |from| from.list(ClientRequest::get));
wire!((A, B), A, B: |(a, b), into| { a.put(into); b.put(into) }, |from| Ok((A::get(from)?, B::get(from)?)));
wire!(Option<T>, T:
    |it, into| { it.is_some().put(into); it.iter().for_each(|it| it.put(into)) },
    |from| bool::get(from)?.then(|| T::get(from)).transpose());

impl<K: Wire + Ord, V: Wire> Wire for BTreeMap<K, V> {
    fn put(&self, into: &mut Vec<u8>) {
        write_list(self.iter(), into, |(key, value), into| {
            key.put(into);
            value.put(into);
        });
    }

    fn get(from: &mut Input<'_>) -> Decoded<Self> {
        from.list(<(K, V)>::get)
    }
}

wire!(Note: |it, into| put_bytes(it.to_string().as_bytes(), into), |from| parsed(from));
wire!(Roster: |it, into| put_bytes(it.to_string().as_bytes(), into), |from| parsed(from));
wire!(Policy: |it, into| put_bytes(it.to_string().as_bytes(), into), |from| parsed(from));

fields!(Hash: 0);
fields!(NodeId: 0);
fields!(Digest: 0);
fields!(Signature: 0);
fields!(ClientRequest: client, number, operation, signature);
fields!(Vote: phase, view, sequence, digest);
fields!(Checkpoint: sequence, digest);
fields!(ViewChange: view, stable, prepared);
fields!(NewView: view, changes);
fields!(State: sequence, clients, application);
fields!(Signed<T>, T: statement, signer, signature);
fields!(Certificate<T>, T: statement, signatures);
cases!(Phase: 1 Prepare, 2 Commit);
cases!(pbft::Message:
    1 Request(request), 2 PrePrepare { vote, batch }, 3 Prepare(vote), 4 Commit(vote), 5 Checkpoint(signed),
    6 ViewChange { change, batches }, 7 NewView { new_view, batches },
    8 Status { view, is_active, executed, stable }, 9 Decided { proof, batch }, 10 Stable { proof, state });
cases!(pbft::Write:
    1 Voted { vote, batch }, 2 Prepared(proof), 3 View(view), 4 NewView { new_view, batches }, 5 State(state),
    6 Stable(proof));
