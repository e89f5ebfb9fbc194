//! Flags: enabled or disabled. Enabling wins over concurrent disabling.

use crate::change::{Key, Outcome};
use crate::value::Content;
use crate::{Answer, Refusal, Value};
use quorate_base::mutant;
use quorate_crdt::{Causal, Flag};
use std::time::Duration;

impl Value {
    /// Whether the flag is enabled; `None` for an absent key and for other types.
    pub fn flag(&self, now: Duration) -> Option<bool> {
        self.kind(now).and(flag(&self.content)).map(|flag| flag.is_enabled())
    }
}

impl Key<'_> {
    pub fn set_flag(mut self, enables: bool) -> Outcome {
        let mut flag = self.part(flag)?.cloned().unwrap_or_default();
        let was_enabled = flag.is_enabled();
        // An enabled flag is enabled again, because another replica may have disabled it.
        if !(enables && was_enabled && mutant!(EVENTUAL_785_ENABLED_FLAG_IS_NOT_ENABLED)) {
            let set = |flag: &Flag, dot| if enables { flag.enable(dot) } else { flag.disable() };
            flag.update(self.by.actor, set).map_err(|_| Refusal::Overflow)?;
        }
        Ok((self.merge(Content::Flag(flag)), Answer::Number(was_enabled.into())))
    }
}

fn flag(content: &Content) -> Option<&Causal<Flag>> {
    if let Content::Flag(flag) = content { Some(flag) } else { None }
}
