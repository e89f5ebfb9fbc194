//! A client of one member's Redis port.

use std::io;
use std::time::Duration;

use quorate_env::net::Stream;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufStream};
use tokio::time::timeout;

/// The time limit for a reply.
pub const PATIENCE: Duration = Duration::from_secs(3);

/// A reply, as far as the test needs replies.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reply {
    /// A status, a number or a string; `None` for an absent key.
    Text(Option<String>),
    /// An array of strings.
    List(Vec<String>),
    /// The command was refused.
    Error(String),
}

/// A connection with a selected database.
pub struct Redis(BufStream<Stream>);

impl Redis {
    /// Connects to the member at a URL.
    ///
    /// # Errors
    /// The member does not answer, or does not serve this database.
    pub async fn connect(url: &str, database: usize) -> Result<Redis, String> {
        let address = url.trim_start_matches("redis://").to_owned();
        let stream = timeout(PATIENCE, Stream::connect(&address)).await;
        let stream = stream.map_err(|_| "no connection in time".to_owned())?;
        let mut redis = Redis(BufStream::new(stream.map_err(|error| error.to_string())?));
        match redis.call(&["SELECT", &database.to_string()]).await {
            Ok(Reply::Error(why)) => Err(why),
            Ok(Reply::Text(_) | Reply::List(_)) => Ok(redis),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Sends a command and waits for its reply. After an error, the connection cannot be used any more.
    pub async fn call(&mut self, words: &[&str]) -> io::Result<Reply> {
        let call = async {
            let words = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len()));
            let request = format!("*{}\r\n{}", words.len(), words.collect::<String>());
            self.0.write_all(request.as_bytes()).await?;
            self.0.flush().await?;
            self.reply().await
        };
        timeout(PATIENCE, call).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
    }

    async fn reply(&mut self) -> io::Result<Reply> {
        let line = self.line().await?;
        let Some(length) = line.strip_prefix('*') else { return self.rest(&line).await };
        let mut list = Vec::new();
        for _ in 0..number(length)? {
            let line = self.line().await?;
            match self.rest(&line).await? {
                Reply::Text(Some(text)) => list.push(text),
                other => return Err(wrong(&format!("{other:?}"))),
            }
        }
        Ok(Reply::List(list))
    }

    async fn line(&mut self) -> io::Result<String> {
        let mut line = String::new();
        if self.0.read_line(&mut line).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(line.trim_end().to_owned())
    }

    /// The reply that begins with this line and is no array.
    async fn rest(&mut self, line: &str) -> io::Result<Reply> {
        let (mark, rest) = line.split_at_checked(1).ok_or_else(|| wrong(line))?;
        match mark {
            "+" | ":" => Ok(Reply::Text(Some(rest.to_owned()))),
            "-" => Ok(Reply::Error(rest.to_owned())),
            "$" if rest == "-1" => Ok(Reply::Text(None)),
            "$" => {
                let mut text = vec![0; number(rest)? + 2];
                self.0.read_exact(&mut text).await?;
                text.truncate(text.len() - 2);
                Ok(Reply::Text(Some(String::from_utf8_lossy(&text).into_owned())))
            }
            _ => Err(wrong(line)),
        }
    }
}

fn number(text: &str) -> io::Result<usize> {
    text.parse().map_err(|_| wrong(text))
}

fn wrong(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("{what:?} is no reply"))
}
