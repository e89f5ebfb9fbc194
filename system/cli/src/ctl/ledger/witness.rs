//! Gets the cosignatures of witnesses for a checkpoint (`c2sp.org/tlog-witness`).

use std::time::Duration;

use bytes::Bytes;
use clap::Args;
use http::{Request, StatusCode, Uri};
use http_body_util::{BodyExt as _, Full, Limited};
use hyper_util::rt::TokioIo;
use quorate_client::ledger::{Ledger, Note, Signed};
use quorate_tls::{CipherSuites, ClientFiles, ClientTls, Versions};
use tokio::io::{AsyncRead, AsyncWrite};

use crate::ctl::failure::{ERROR, Failure};

const PATIENCE: Duration = Duration::from_secs(10);
const MAX_RESPONSE_BYTES: usize = 16 << 10;
/// The most requests to a witness. The first learns its size, and a false proof from a replica costs one more.
const ATTEMPTS: usize = 6;

type Failed = Box<dyn std::error::Error + Send + Sync>;

#[derive(Debug, Args)]
pub struct Witnesses {
    /// Add the cosignature of the witness at this URL, which must know the origin and the keys; may be repeated
    #[arg(long, value_name = "URL", value_parser = parse_url)]
    witness: Vec<Uri>,
}

fn parse_url(text: &str) -> Result<Uri, &'static str> {
    let url = format!("{}/add-checkpoint", text.trim_end_matches('/')).parse::<Uri>().ok();
    url.filter(|it| matches!(it.scheme_str(), Some("http" | "https")))
        .ok_or("expected a URL with http:// or https://")
}

impl Witnesses {
    /// The checkpoint with the cosignatures of all witnesses. They all get it, also if one of them fails.
    pub async fn cosign(&self, ledger: &Ledger, signed: &Signed) -> Result<Note, Failure> {
        let (mut note, mut failure) = (signed.note.to_string(), None);
        for url in &self.witness {
            match add_checkpoint(url, ledger, signed).await {
                Ok(lines) => note += &lines,
                Err(why) => {
                    failure = Some(Failure::new(ERROR, format!("{url} has not cosigned: {why}")))
                }
            }
        }
        failure.map_or_else(|| Ok(note.parse()?), Err)
    }
}

async fn add_checkpoint(url: &Uri, ledger: &Ledger, signed: &Signed) -> Result<String, Failed> {
    let (mut old, size, mut last) = (0, signed.checkpoint.size, String::new());
    for _ in 0..ATTEMPTS {
        let request = ledger.for_witness(old, signed).await?.to_string();
        let response = tokio::time::timeout(PATIENCE, post(url, request)).await;
        let (status, body) = response.map_err(|_| format!("no answer within {PATIENCE:?}"))??;
        last = format!("{status}: {:.200}", body.trim());
        match (status, body.trim().parse()) {
            (StatusCode::OK, _) if body.starts_with("— ") => return Ok(body),
            (StatusCode::CONFLICT, Ok(known)) if known > size => {
                return Err(
                    format!("it has seen {known} entries, and the checkpoint has {size}").into()
                );
            }
            (StatusCode::CONFLICT, Ok(known)) => old = known,
            (StatusCode::UNPROCESSABLE_ENTITY, _) => {
                last = format!("its {old} entries do not fit the {size} of the checkpoint")
            }
            (StatusCode::NOT_FOUND | StatusCode::FORBIDDEN, _) => {
                return Err(format!(
                    "{last}: tell it the origin and the keys (quorate ledger policy)"
                )
                .into());
            }
            _ => break,
        }
    }
    Err(last.into())
}

async fn post(url: &Uri, body: String) -> Result<(StatusCode, String), Failed> {
    let (authority, is_secure) =
        (url.authority().ok_or("the URL has no host")?, url.scheme_str() == Some("https"));
    let host = authority.host().trim_matches(['[', ']']);
    let port = authority.port_u16().unwrap_or(if is_secure { 443 } else { 80 });
    let request = Request::post(url.path())
        .header(http::header::HOST, authority.as_str())
        .body(Full::from(body))?;
    let stream = tokio::net::TcpStream::connect((host, port)).await?;
    if !is_secure {
        return exchange(stream, request).await;
    }
    let (versions, suites, protocols) = (Versions::ALL, CipherSuites::default(), Vec::new());
    let tls = ClientTls::new(ClientFiles {
        trusted: None,
        identity: None,
        skip_verify: false,
        versions,
        suites,
        protocols,
    })?;
    exchange(tls.connect(host, stream).await?, request).await
}

async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    request: Request<Full<Bytes>>,
) -> Result<(StatusCode, String), Failed> {
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    let (head, body) = sender.send_request(request).await?.into_parts();
    let body = Limited::new(body, MAX_RESPONSE_BYTES).collect().await?.to_bytes();
    Ok((head.status, String::from_utf8_lossy(&body).into_owned()))
}
