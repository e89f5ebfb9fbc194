//! Unique ids.

use quorate_wire::native::v1::{IdRange, IdsNextRequest};

use crate::native_calls::calls;
use crate::{Client, Error};

calls! {
    /// Asks for ids; [`Client::next_ids`] is simpler. A repeated call only leaves some ids unused.
    Read IdsNext as ids_next: IdsNextRequest -> IdsNextResponse;
    /// Returns the layout of ids.
    Read IdsGetLayout as ids_layout: IdsGetLayoutRequest -> IdsLayoutResponse;
    /// Chooses the layout of ids, before the first id.
    Write IdsSetLayout as ids_set_layout: IdsSetLayoutRequest -> IdsLayoutResponse;
}

impl Client {
    /// Returns `count` ids, at most 100,000, in ascending order. The cluster never returns any of them again.
    ///
    /// ```no_run
    /// # async fn orders(client: quorate_client::Client) -> Result<(), quorate_client::Error> {
    /// for id in client.next_ids(1_000).await? {
    ///     println!("order {id}");
    /// }
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Any error of a call.
    pub async fn next_ids(&self, count: u32) -> Result<impl Iterator<Item = u64> + use<>, Error> {
        let ranges = match count {
            0 => Vec::new(),
            _ => self.ids_next(IdsNextRequest { count, as_ranges: true }).await?.ranges,
        };
        let ids = |range: IdRange| range.first..range.first.saturating_add(range.count.into());
        Ok(ranges.into_iter().flat_map(ids))
    }
}
