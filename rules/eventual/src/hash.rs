//! Operations on hashes.

use crate::change::{Key, Outcome, after};
use crate::value::{Content, Field, Fields, newest_text, read_field};
use crate::{Answer, Refusal, decimal, integer};
use bytes::Bytes;
use quorate_base::{NodeId, mutant};
use quorate_quorum::HybridStamp;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The epoch of a field that was never written.
const FIRST_EPOCH: HybridStamp = HybridStamp { wall: Duration::ZERO, logical: 0, node: NodeId(0) };

impl Key<'_> {
    pub fn put_fields(mut self, fields: &[(Bytes, Bytes)], only_new: bool) -> Outcome {
        let nothing = Fields::default();
        let hash = self.part(hash)?.unwrap_or(&nothing);
        let (mut delta, mut added) = (Fields::default(), 0);
        for (name, text) in
            fields.iter().map(|(name, text)| (name, text)).collect::<BTreeMap<_, _>>()
        {
            let is_new = hash.get(name).is_none();
            added += i64::from(is_new);
            if is_new || !only_new {
                self.put_field(hash, &mut delta, name, text.clone())?;
            }
        }
        Ok((self.merge(Content::Hash(delta)), Answer::Number(added)))
    }

    pub fn remove_fields(mut self, names: &[Bytes]) -> Outcome {
        let nothing = Fields::default();
        let hash = self.part(hash)?.unwrap_or(&nothing);
        let (mut delta, mut removed) = (Fields::default(), 0);
        for name in names.iter().collect::<BTreeSet<_>>() {
            removed += i64::from(hash.get(name).is_some());
            hash.prepare(&mut delta, self.by.actor, |hash, _| hash.remove(name))
                .map_err(|_| Refusal::Overflow)?;
        }
        Ok((self.merge(Content::Hash(delta)), Answer::Number(removed)))
    }

    pub fn add_to_field(mut self, name: &Bytes, number: i64) -> Outcome {
        let nothing = Fields::default();
        let hash = self.part(hash)?.unwrap_or(&nothing);
        let known = hash.get(name);
        let new = Field { epoch: FIRST_EPOCH, written: Bytes::from_static(b"0"), added: 0 };
        let (newest, added) = known.and_then(newest_text).unwrap_or((&new, 0));
        let written = integer::parse(&newest.written).ok_or(Refusal::FieldNotAnInteger)?;
        let sum = i128::from(written).saturating_add(added).saturating_add(i128::from(number));
        let sum = i64::try_from(sum).map_err(|_| Refusal::Overflow)?;
        let mine = known.into_iter().flat_map(|field| field.versions()).filter(|(dot, field)| {
            let is_mine = dot.node == self.by.actor || mutant!(EVENTUAL_628_ADDS_SUMS_OF_OTHERS);
            is_mine && field.epoch == newest.epoch
        });
        let added =
            mine.fold(i128::from(number), |sum, (_, field)| sum.saturating_add(field.added));
        let field = Field { added, ..newest.clone() };
        let mut delta = Fields::default();
        hash.prepare(&mut delta, self.by.actor, |hash, dot| {
            hash.apply(name.clone(), dot, |known, dot| known.write_own(field, dot))
        })
        .map_err(|_| Refusal::Overflow)?;
        Ok((self.merge(Content::Hash(delta)), Answer::Number(sum)))
    }

    pub fn add_decimal_to_field(mut self, name: &Bytes, number: &Bytes) -> Outcome {
        // Redis looks at the number first here.
        decimal::add(b"0", number, Refusal::NotADecimal).map_err(|refusal| match refusal {
            Refusal::Infinite => Refusal::InfiniteNumber,
            other => other,
        })?;
        let nothing = Fields::default();
        let hash = self.part(hash)?.unwrap_or(&nothing);
        let old = hash.get(name).and_then(read_field).unwrap_or(Bytes::from_static(b"0"));
        let sum = Bytes::from(decimal::add(&old, number, Refusal::FieldNotADecimal)?);
        let mut delta = Fields::default();
        self.put_field(hash, &mut delta, name, sum.clone())?;
        Ok((self.merge(Content::Hash(delta)), Answer::Text(Some(sum))))
    }

    /// Begins an epoch of a field with a text.
    fn put_field(
        &self,
        hash: &Fields,
        delta: &mut Fields,
        name: &Bytes,
        written: Bytes,
    ) -> Result<(), Refusal> {
        let last = hash.get(name).and_then(newest_text);
        let added = match last {
            Some((_, added)) if mutant!(EVENTUAL_627_NEW_FIELD_KEEPS_ADDITIONS) => added,
            _ => 0,
        };
        let epoch = last.map_or(self.by.stamp, |(field, _)| after(field.epoch, self.by.stamp));
        let field = Field { epoch, written, added };
        hash.prepare(delta, self.by.actor, |hash, dot| {
            hash.apply(name.clone(), dot, |known, dot| known.write(field, dot))
        })
        .map_err(|_| Refusal::Overflow)
    }
}

fn hash(content: &Content) -> Option<&Fields> {
    match content {
        Content::Hash(hash) => Some(hash),
        Content::Text(_) | Content::Set(_) | Content::Flag(_) | Content::Siblings(_) => None,
    }
}
