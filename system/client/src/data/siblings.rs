//! Reads and replaces the values of concurrent puts, in eventual keyspaces with a rule for conflicts.

use bytes::Bytes;
use quorate_wire::native::v1 as pb;

use super::{Data, Read};
use crate::{Error, WriteError};

/// The values of a key, and the context that replaces them.
///
/// ```no_run
/// # async fn resolve(carts: quorate_client::Data) -> Result<(), Box<dyn std::error::Error>> {
/// let read = carts.get_siblings("cart/7").await?.value;
/// carts.put_replacing("cart/7", read.values.join(&b','), &read.context).await?;
/// # Ok(()) }
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Siblings {
    /// The different values, in sorted order. An absent key has none, and neither has a set, a hash or a flag.
    pub values: Vec<Bytes>,
    /// Names the puts that this read has seen. Empty in a keyspace without a rule for conflicts.
    pub context: String,
}

impl Data {
    /// Reads all values of a key, with their context.
    ///
    /// # Errors
    /// Any [`Error`].
    pub async fn get_siblings(&self, key: impl AsRef<[u8]>) -> Result<Read<Siblings>, Error> {
        let pb::DataGetResponse { served, item, context } = self.get_response(key).await?;
        let values = item.map(|item| item.values().to_vec()).unwrap_or_default();
        Ok(Read { value: Siblings { values, context }, served: served.unwrap_or_default() })
    }

    /// Replaces the values that were read with this context. The values of other puts stay.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether the write was applied.
    pub async fn put_replacing(
        &self,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        context: &str,
    ) -> Result<(), WriteError> {
        let (request, context) = (self.new_put(key.as_ref(), value.as_ref()), context.to_owned());
        self.put_response(pb::DataPutRequest { context, ..request }).await.map(drop)
    }

    /// Deletes the values that were read with this context. The values of other puts stay.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether the deletion was applied.
    pub async fn delete_seen(
        &self,
        key: impl AsRef<[u8]>,
        context: &str,
    ) -> Result<(), WriteError> {
        let (request, context) = (self.new_delete(key.as_ref()), context.to_owned());
        self.delete_response(pb::DataDeleteRequest { context, ..request }).await.map(drop)
    }
}
