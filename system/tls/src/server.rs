//! The server side of TLS.

use crate::certificate::PeerCertificate;
use crate::files::{CipherSuites, TlsError, Versions, certificates, key, revoked, roots};
use crate::reload::Reloading;
use crate::verify::{OfClients, Trusted};
use rustls::ServerConfig;
use rustls::server::{VerifierBuilderError, WebPkiClientVerifier};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::server::TlsStream;
use tokio_rustls::{LazyConfigAcceptor, TlsAcceptor};

/// The files and settings of a server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ServerFiles {
    /// The server's certificate, with the intermediate ones.
    pub certificate: PathBuf,
    /// Its private key.
    pub key: PathBuf,
    /// The authorities that may sign client certificates. If set, clients must show a certificate.
    pub trusted: Option<PathBuf>,
    /// The list of revoked certificates.
    pub revoked: Option<PathBuf>,
    /// If set, a client certificate must have this common name, or one of several separated by commas.
    pub allowed_common_name: Option<String>,
    /// If not empty, a client certificate must be valid for one of these hosts.
    pub allowed_hosts: Vec<String>,
    /// The allowed TLS versions.
    pub versions: Versions,
    /// The cipher suites of TLS 1.2.
    pub suites: CipherSuites,
    /// The application protocols (ALPN), best first.
    pub protocols: Vec<Vec<u8>>,
}

impl ServerFiles {
    fn paths(&self) -> Vec<PathBuf> {
        let paths = [Some(&self.certificate), Some(&self.key)];
        let paths = paths.into_iter().chain([self.trusted.as_ref(), self.revoked.as_ref()]);
        paths.flatten().cloned().collect()
    }

    fn build(&self) -> Result<Loaded, TlsError> {
        let provider = self.suites.provider();
        let say = |error: &dyn std::fmt::Display, path: &PathBuf| TlsError::File {
            path: path.clone(),
            why: error.to_string(),
        };
        let builder = ServerConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&self.versions.list())
            .map_err(|error| TlsError::Settings(error.to_string()))?;
        let builder = match &self.trusted {
            None => builder.with_no_client_auth(),
            Some(path) => {
                let trusted = Trusted {
                    certificates: certificates(path)?,
                    roots: roots(path)?,
                    revoked: self.revoked.as_deref().map(revoked).transpose()?.unwrap_or_default(),
                    algorithms: provider.signature_verification_algorithms,
                };
                let verifier =
                    WebPkiClientVerifier::builder_with_provider(trusted.roots.clone(), provider);
                let verifier = match &self.revoked {
                    None => verifier,
                    // A list covers one authority. Certificates of others have no known status and pass.
                    Some(_) => verifier
                        .with_crls(trusted.revoked.clone())
                        .only_check_end_entity_revocation()
                        .allow_unknown_revocation_status(),
                };
                let listed = self.revoked.as_ref().unwrap_or(path);
                let webpki = verifier.build().map_err(|e| match e {
                    VerifierBuilderError::InvalidCrl(why) => TlsError::File {
                        path: listed.clone(),
                        why: format!(
                            "{why:?}: a list of revoked certificates must be of version 2 with a \
                             crlNumber (openssl: crl_extensions with authorityKeyIdentifier)"
                        ),
                    },
                    other => say(&other, listed),
                })?;
                builder.with_client_cert_verifier(Arc::new(OfClients { webpki, trusted }))
            }
        };
        let (certificate, key) = (certificates(&self.certificate)?, key(&self.key)?);
        let own = PeerCertificate::of(Some(&certificate));
        let config = builder.with_single_cert(certificate, key);
        let mut config = config.map_err(|error| say(&error, &self.certificate))?;
        config.alpn_protocols.clone_from(&self.protocols);
        Ok(Loaded { config: Arc::new(config), own })
    }
}

/// What the files of a server hold.
struct Loaded {
    config: Arc<ServerConfig>,
    /// The server's own certificate.
    own: Option<PeerCertificate>,
}

/// The server side of TLS.
pub struct ServerTls {
    files: ServerFiles,
    loaded: Reloading<Loaded>,
}

impl ServerTls {
    /// Reads the files.
    ///
    /// # Errors
    /// A file is missing, or certificate and key do not match.
    pub fn new(files: ServerFiles) -> Result<ServerTls, TlsError> {
        let from = files.clone();
        let loaded = Reloading::new(files.paths(), move || from.build())?;
        Ok(ServerTls { files, loaded })
    }

    /// Whether clients must show a certificate.
    pub fn verifies(&self) -> bool {
        self.files.trusted.is_some()
    }

    /// Does the handshake with a client. Returns its certificate if clients must show one.
    ///
    /// # Errors
    /// The handshake failed, or the certificate is not an allowed one.
    pub async fn accept<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: S,
    ) -> io::Result<(TlsStream<S>, Option<PeerCertificate>)> {
        self.checked(TlsAcceptor::from(self.loaded.get().config.clone()).accept(stream).await?)
    }

    /// Does the handshake with the first of `servers` whose certificate is valid for the host that the client names.
    /// Any other client gets the first server.
    ///
    /// # Errors
    /// Those of [`accept`](ServerTls::accept).
    ///
    /// # Panics
    /// Without servers.
    pub async fn accept_by_name<S: AsyncRead + AsyncWrite + Unpin>(
        servers: &[ServerTls],
        stream: S,
    ) -> io::Result<(TlsStream<S>, Option<PeerCertificate>)> {
        let hello = LazyConfigAcceptor::new(Default::default(), stream).await?;
        let serves = |server: &&ServerTls| {
            hello.client_hello().server_name().is_some_and(|host| server.is_valid_for(host))
        };
        let server = servers.iter().find(serves).unwrap_or(&servers[0]);
        server.checked(hello.into_stream(server.loaded.get().config.clone()).await?)
    }

    fn is_valid_for(&self, host: &str) -> bool {
        self.loaded.get().own.as_ref().is_some_and(|own| own.is_valid_for(host))
    }

    fn checked<S>(
        &self,
        stream: TlsStream<S>,
    ) -> io::Result<(TlsStream<S>, Option<PeerCertificate>)> {
        let certificate = PeerCertificate::of(stream.get_ref().1.peer_certificates());
        self.check(certificate.as_ref())
            .map_err(|why| io::Error::new(io::ErrorKind::PermissionDenied, why))?;
        Ok((stream, certificate))
    }

    fn check(&self, certificate: Option<&PeerCertificate>) -> Result<(), String> {
        let ServerFiles { allowed_common_name, allowed_hosts, .. } = &self.files;
        let Some(certificate) = certificate else { return Ok(()) };
        if let Some(allowed) = allowed_common_name {
            let shown = certificate.common_name().unwrap_or_default();
            if !allowed.split(',').any(|allowed| allowed.trim() == shown) {
                return Err(format!("the certificate's common name {shown:?} is not {allowed:?}"));
            }
        }
        let names_one = || allowed_hosts.iter().any(|host| certificate.is_valid_for(host));
        if !allowed_hosts.is_empty() && !names_one() {
            let hosts = allowed_hosts.join(", ");
            return Err(format!("the certificate names none of the hosts allowed: {hosts}"));
        }
        Ok(())
    }
}

impl std::fmt::Debug for ServerTls {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_tuple("ServerTls").field(&self.files).finish()
    }
}
