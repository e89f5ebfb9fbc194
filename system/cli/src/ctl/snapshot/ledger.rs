//! Saves a ledger. The client reads it, and no member makes the backup, so that every entry is verified.

use quorate_client::Client;
use quorate_client::ledger::Policy;
use quorate_client::native::KeyspaceInfo;
use quorate_host::backup::EventualWriter;
use quorate_ledger::backup::{last_record, record};

use super::partial::Partial;
use super::save::NotCopied;
use crate::ctl::failure::Failure;
use crate::ctl::ledger::trust::{Opened, Other};

pub async fn copy(
    client: &Client,
    keyspace: &KeyspaceInfo,
    partial: &mut Partial,
) -> Result<(), NotCopied> {
    let mut copy = async || {
        let opened = Opened::named(client, &keyspace.name, None, Other::Warn).await?;
        let newest = opened.ledger.checkpoint().await?;
        let (mut writer, mut index, size) = (EventualWriter::default(), 0, newest.checkpoint.size);
        let mut append = |bytes: &[u8]| partial.append(bytes, 0).map_err(Failure::arguments);
        while index < size {
            let page =
                opened.ledger.read(index, u32::try_from(size - index).unwrap_or(u32::MAX)).await?;
            append(
                &writer
                    .entries((index..).zip(&page.entries).map(|(at, it)| record(at, it)).collect()),
            )?;
            index += page.entries.len() as u64;
        }
        opened.save();
        append(
            &writer
                .entries(vec![last_record(Policy::clone(&opened.policy()), newest.note.clone())]),
        )?;
        append(&writer.finish())
    };
    let why = |failure: Failure| failure.of_read().message.unwrap_or_default();
    copy().await.map_err(|failure| NotCopied::Broken(tonic::Status::unknown(why(failure))))?;
    partial.end_keyspace(keyspace, &[]).map_err(NotCopied::File)
}
