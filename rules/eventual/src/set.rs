//! Operations on sets.

use crate::change::{Key, Outcome};
use crate::value::{Content, Members};
use crate::{Answer, Refusal, Value};
use bytes::Bytes;
use quorate_base::{Dice, mutant};
use std::collections::BTreeSet;

impl Key<'_> {
    pub fn add_members(mut self, members: &[Bytes]) -> Outcome {
        let nothing = Members::default();
        let set = self.part(set)?.unwrap_or(&nothing);
        let (mut delta, mut added) = (Members::default(), 0);
        for member in members.iter().collect::<BTreeSet<_>>() {
            let is_known = set.contains(member);
            added += i64::from(!is_known);
            // A known member is added again, because another replica may have removed it.
            if !is_known || !mutant!(EVENTUAL_626_KNOWN_MEMBER_IS_NOT_ADDED) {
                set.prepare(&mut delta, self.by.actor, |set, dot| set.add(member.clone(), dot))
                    .map_err(|_| Refusal::Overflow)?;
            }
        }
        Ok((self.merge(Content::Set(delta)), Answer::Number(added)))
    }

    pub fn remove_members(mut self, members: &[Bytes]) -> Outcome {
        let nothing = Members::default();
        let set = self.part(set)?.unwrap_or(&nothing);
        let members = members.iter().collect::<BTreeSet<_>>().into_iter();
        let known: Vec<&Bytes> = members.filter(|member| set.contains(member)).collect();
        let answer = Answer::Number(known.len() as i64);
        Ok((self.without(set, &known)?, answer))
    }

    pub fn pop_members(mut self, count: u64, seed: u64) -> Outcome {
        let nothing = Members::default();
        let set = self.part(set)?.unwrap_or(&nothing);
        let mut dice = Dice::new(seed);
        let mut left = set.iter().count() as u64;
        let mut wanted = count.min(left);
        let mut chosen = Vec::new();
        // Each member is chosen with the same probability (selection sampling: Knuth, volume 2, section 3.4.2, algorithm S).
        for member in set.iter() {
            if wanted == 0 {
                break;
            }
            if dice.below(left) < wanted {
                chosen.push(member);
                wanted -= 1;
            }
            left -= 1;
        }
        let updated = self.without(set, &chosen)?;
        Ok((updated, Answer::Members(chosen.into_iter().cloned().collect())))
    }

    fn without(
        &self,
        set: &Members,
        members: &[&Bytes],
    ) -> Result<quorate_quorum::Updated<Value>, Refusal> {
        let mut delta = Members::default();
        for member in members {
            set.prepare(&mut delta, self.by.actor, |set, _| set.remove(member))
                .map_err(|_| Refusal::Overflow)?;
        }
        Ok(self.merge(Content::Set(delta)))
    }
}

fn set(content: &Content) -> Option<&Members> {
    match content {
        Content::Set(set) => Some(set),
        Content::Text(_) | Content::Hash(_) | Content::Flag(_) | Content::Siblings(_) => None,
    }
}
