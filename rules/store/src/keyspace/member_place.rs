//! What placement knows of a member: its zone, its weight, and whether it gives its keyspaces away.

use crate::StoreError;
use crate::layout;
use bytes::BufMut;

/// The greatest weight of a member.
pub const MAX_WEIGHT: u32 = 100;
/// The longest name of a zone, in bytes.
pub const MAX_ZONE_BYTES: usize = 64;

/// What placement knows of a member.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MemberPlace {
    /// What fails together with the member: a rack, a data centre. Members without a zone have the empty one in common.
    pub zone: String,
    /// A member with twice the weight keeps twice as many keyspaces. A member with the weight 0 keeps none.
    pub weight: u32,
    /// The member gives all its keyspaces away, and gets no others.
    pub draining: bool,
}

impl Default for MemberPlace {
    fn default() -> MemberPlace {
        MemberPlace { zone: String::new(), weight: 1, draining: false }
    }
}

/// A change of a [`MemberPlace`]. `None` leaves a field as it is.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
#[allow(missing_docs)]
pub struct MemberPlaceChange {
    pub zone: Option<String>,
    pub weight: Option<u32>,
    pub draining: Option<bool>,
}

impl MemberPlaceChange {
    /// Checks the values.
    ///
    /// # Errors
    /// [`StoreError::Zone`] and [`StoreError::Weight`].
    pub fn check(&self) -> Result<(), StoreError> {
        let is_simple = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.:/".contains(&byte);
        let is_zone = |zone: &&String| zone.len() <= MAX_ZONE_BYTES && zone.bytes().all(is_simple);
        if let Some(zone) = self.zone.as_ref().filter(|zone| !is_zone(zone)) {
            return Err(StoreError::Zone { zone: zone.clone() });
        }
        match self.weight.filter(|weight| *weight > MAX_WEIGHT) {
            Some(weight) => Err(StoreError::Weight { weight }),
            None => Ok(()),
        }
    }
}

impl MemberPlace {
    /// True if the member may get keyspaces.
    pub fn takes_keyspaces(&self) -> bool {
        self.weight > 0 && !self.draining
    }

    /// This place after a change.
    pub fn with(&self, change: &MemberPlaceChange) -> MemberPlace {
        let MemberPlaceChange { zone, weight, draining } = change;
        MemberPlace {
            zone: zone.clone().unwrap_or_else(|| self.zone.clone()),
            weight: weight.unwrap_or(self.weight),
            draining: draining.unwrap_or(self.draining),
        }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut out = vec![VERSION, u8::from(self.draining)];
        out.put_u32(self.weight);
        out.extend_from_slice(self.zone.as_bytes());
        out
    }

    pub(super) fn decode(record: &[u8]) -> Option<MemberPlace> {
        let (&[VERSION, draining @ (0 | 1)], rest) = record.split_first_chunk()? else {
            return None;
        };
        let (weight, zone) = rest.split_at_checked(4)?;
        let zone = String::from_utf8(zone.to_vec()).ok()?;
        Some(MemberPlace { zone, weight: layout::read_u32(weight, 0), draining: draining == 1 })
    }
}

/// The version of the record.
const VERSION: u8 = 1;
