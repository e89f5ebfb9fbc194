//! Changes of counters, sets and hashes, which eventual keyspaces have. [`Data::get`] reads them: see [`pb::Item::number`], [`pb::Item::members`] and
//! [`pb::Item::fields`].

use std::time::Duration;

use bytes::Bytes;
use quorate_wire::etcd::calls::Rpc;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::data_update_request::Change;

use super::Data;
use crate::WriteError;

impl Data {
    /// Adds to a counter, and returns the sum. A key that does not exist counts as 0. All additions count, also those of clients that reach other
    /// replicas at the same time.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether the number was added. After an unknown outcome, a second call may add it twice.
    pub async fn add(&self, key: impl AsRef<[u8]>, number: i64) -> Result<i64, WriteError> {
        self.change(key.as_ref(), Change::Add(number)).await
    }

    /// Adds members to a set, and returns how many of them are new.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether they were added. The call can be repeated.
    pub async fn add_members(
        &self,
        key: impl AsRef<[u8]>,
        members: impl IntoIterator<Item = impl AsRef<[u8]>>,
    ) -> Result<i64, WriteError> {
        self.change(key.as_ref(), Change::AddMembers(pb::Members::new(members))).await
    }

    /// Removes members from a set, and returns how many of them were there. A member that somebody adds at the same time stays.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether they were removed.
    pub async fn remove_members(
        &self,
        key: impl AsRef<[u8]>,
        members: impl IntoIterator<Item = impl AsRef<[u8]>>,
    ) -> Result<i64, WriteError> {
        self.change(key.as_ref(), Change::RemoveMembers(pb::Members::new(members))).await
    }

    /// Writes fields of a hash, and returns how many of them are new. The other fields stay.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether they were written.
    pub async fn put_fields<N: AsRef<[u8]>, V: AsRef<[u8]>>(
        &self,
        key: impl AsRef<[u8]>,
        fields: impl IntoIterator<Item = (N, V)>,
    ) -> Result<i64, WriteError> {
        self.change(key.as_ref(), Change::PutFields(pb::Fields::new(fields))).await
    }

    /// Removes fields from a hash, and returns how many of them were there. A field that somebody writes at the same time stays.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether they were removed.
    pub async fn remove_fields(
        &self,
        key: impl AsRef<[u8]>,
        names: impl IntoIterator<Item = impl AsRef<[u8]>>,
    ) -> Result<i64, WriteError> {
        let names = pb::Members::new(names).members;
        self.change(key.as_ref(), Change::RemoveFields(pb::FieldNames { names })).await
    }

    /// Adds to a counter in a hash, and returns the sum.
    ///
    /// # Errors
    /// A [`WriteError`], as [`Data::add`].
    pub async fn add_to_field(
        &self,
        key: impl AsRef<[u8]>,
        name: impl AsRef<[u8]>,
        number: i64,
    ) -> Result<i64, WriteError> {
        let name = Bytes::copy_from_slice(name.as_ref());
        self.change(key.as_ref(), Change::AddToField(pb::AddToField { name, add: number })).await
    }

    /// Enables or disables a flag, and returns whether it was enabled before. Enabling wins over concurrent disabling. [`pb::Item::flag`] reads a flag.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether the flag was set.
    pub async fn set_flag(&self, key: impl AsRef<[u8]>, enabled: bool) -> Result<bool, WriteError> {
        Ok(self.change(key.as_ref(), Change::SetFlag(enabled)).await? > 0)
    }

    /// Deletes a key after this time, whatever it has; `None` lets it stay. Returns false if the key does not exist, or would stay anyway.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether the expiry was changed.
    pub async fn expire(
        &self,
        key: impl AsRef<[u8]>,
        after: Option<Duration>,
    ) -> Result<bool, WriteError> {
        // 0 would let the key stay.
        let after =
            after.map_or(0, |after| u64::try_from(after.as_millis()).unwrap_or(u64::MAX).max(1));
        Ok(self.change(key.as_ref(), Change::ExpireAfterMs(after)).await? > 0)
    }

    /// Changes a key as a request says, and returns the whole answer.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether the change was applied.
    pub async fn update_request(
        &self,
        request: pb::DataUpdateRequest,
    ) -> Result<pb::DataUpdateResponse, WriteError> {
        self.write_once((Rpc::DataUpdate, request.level), request, |it| &mut it.operation_id).await
    }

    async fn change(&self, key: &[u8], change: Change) -> Result<i64, WriteError> {
        let (write_replicas, read_replicas) = self.quorums;
        let request = pb::DataUpdateRequest::new(key, change);
        let level = self.level.into();
        let request = pb::DataUpdateRequest { level, write_replicas, read_replicas, ..request };
        Ok(self.update_request(request).await?.number)
    }
}
