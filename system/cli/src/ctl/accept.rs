//! `get --accept`: an adaptive read, which chooses the endpoint and the level from measured latencies.

use clap::Args;
use quorate_client::data::Preferences;
use quorate_client::etcd::etcdserverpb::RangeRequest;
use quorate_client::{Client, Error};

use super::eventual;
use super::failure::{ERROR, Failure};
use super::json::Object;
use super::output::{Format, Output};

/// The flag of an adaptive read.
#[derive(Debug, Args)]
pub struct Accept {
    /// The answers to accept, best first, such as 'linearizable<20ms,1s-old<5ms,any'. Each is linearizable, sequential, AGE-old or any, and may have `<LATENCY`
    /// and `=UTILITY`. Measures all endpoints first, and says which answer it got
    #[arg(long, value_name = "LIST", conflicts_with_all = ["consistency", "read", "serial", "stream", "level", "max_staleness"])]
    pub accept: Option<Preferences>,
}

/// Reads one key, and prints it with the preference that the answer meets.
///
/// # Errors
/// A failed call, or a flag that selects more than one key.
pub async fn get(
    output: &mut Output,
    client: &Client,
    request: RangeRequest,
    preferences: &Preferences,
) -> Result<(), Failure> {
    let key = request.key.clone();
    if request != (RangeRequest { key: key.clone(), ..RangeRequest::default() }) {
        return Err(Failure::arguments(
            "--accept reads the newest value of one key: leave ranges, revisions, orders and counts out",
        ));
    }
    let data = super::session::data(client);
    data.measure(&key, preferences).await;
    let read = match data.get_adaptive(&key, preferences).await {
        Err(Error::Timeout { after }) => {
            let next = "allow more latency, or end the list with \"any\"";
            let message = format!("no endpoint gave an accepted answer within {after:?}: {next}");
            return Err(Failure::new(ERROR, message));
        }
        read => read?,
    };
    let (met, micros) = (preferences.entries()[read.met].to_string(), read.latency.as_micros());
    match output.format {
        Format::Simple => eprintln!("{} met {met} in {:.1?}", read.endpoint, read.latency),
        Format::Fields => {
            output.quoted("Met", &met);
            output.quoted("Endpoint", &read.endpoint);
            output.field("LatencyUs", micros);
        }
        Format::Json => {
            let object = Object::new().string("met", &met).string("endpoint", &read.endpoint);
            let object =
                object.value("latency_us", micros).raw("served", &eventual::served(&read.served));
            output
                .line(object.some_list("items", read.value.iter().map(eventual::item_json)).end());
            return Ok(());
        }
        Format::Protobuf | Format::Table => {}
    }
    eventual::items(output, &read.served, read.value.as_slice(), "")
}
