// Bank accounts as event streams: an aggregate that refuses overdrafts, and a projection of all balances.
// Start a cluster with `quorate up`, then run `cargo run -p quorate-client --example accounts`.

use quorate_client::Client;
use quorate_client::native::{StreamEvent, StreamSelection};
use quorate_client::streams::{Aggregate, ApplicationError};

#[derive(Default)]
struct Account {
    balance: i64,
}

impl Aggregate for Account {
    fn apply(&mut self, event: &StreamEvent) -> Result<(), ApplicationError> {
        self.balance += number(&event.data)?;
        Ok(())
    }

    fn snapshot(&self) -> Option<Vec<u8>> {
        Some(self.balance.to_string().into())
    }

    fn restore(snapshot: &[u8]) -> Option<Account> {
        Some(Account { balance: number(snapshot).ok()? })
    }
}

impl Account {
    fn book(&self, amount: i64) -> Result<Vec<StreamEvent>, ApplicationError> {
        if self.balance + amount < 0 {
            return Err(format!("the balance is only {}", self.balance).into());
        }
        Ok(vec![StreamEvent::new("Booked", amount.to_string())])
    }
}

fn number(text: &[u8]) -> Result<i64, ApplicationError> {
    Ok(str::from_utf8(text)?.parse()?)
}

#[tokio::main]
async fn main() -> Result<(), ApplicationError> {
    let endpoint = std::env::args().nth(1).unwrap_or_else(|| "127.0.0.1:2379".to_owned());
    let client = Client::with_endpoints([endpoint])?;
    let streams = client.streams();

    let mut account = streams.load::<Account>("account-ada").await?;
    for amount in [100, -30, -1_000_000] {
        match account.execute(|state| state.book(amount)).await {
            Ok(()) => println!("booked {amount} as version {}", account.version()),
            Err(error) => println!("did not book {amount}: {error}"),
        }
    }

    let bookings = StreamSelection::all().matching(&["Booked"], &[]);
    let mut balances = streams.projection("balances/", bookings);
    balances
        .catch_up(async |rows, record| {
            let event = record.event.clone().unwrap_or_default();
            let balance = rows.get(&event.stream).await?.map_or(Ok(0), |text| number(&text))?;
            rows.put(&event.stream, (balance + number(&event.data)?).to_string());
            Ok(())
        })
        .await?;
    for (key, balance) in client.kv().list("balances/rows/").await? {
        println!("{}: {}", key.escape_ascii(), balance.escape_ascii());
    }
    Ok(())
}
