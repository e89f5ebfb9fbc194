//! Verifies JSON Web Tokens (RFC 7519) with the keys of a JSON Web Key Set (RFC 7517).
//!
//! The type of a key limits its algorithms, so a token cannot make a public key count as a shared secret.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use quorate_routes::Route;
use ring::hmac;
use ring::signature::{self, RsaPublicKeyComponents, UnparsedPublicKey};
use serde_json::Value;

/// The seconds by which the clocks of issuer and gateway may differ.
const LEEWAY: f64 = 30.0;

pub struct Keys(Vec<Value>);

fn decode(text: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).ok()
}

impl Keys {
    pub fn parse(file: &[u8]) -> Result<Keys, String> {
        let file = file.strip_prefix("\u{feff}".as_bytes()).unwrap_or(file);
        let keys = serde_json::from_slice::<Value>(file)
            .ok()
            .and_then(|it| it["keys"].as_array().cloned());
        let keys = keys.filter(|keys| !keys.is_empty());
        Ok(Keys(keys.ok_or(r#"it must be a JSON object whose list "keys" has at least one key"#)?))
    }

    /// The subject of a token that is valid for a route at this time, in seconds since 1970.
    pub fn verify(&self, token: &str, route: &Route, now: f64) -> Result<String, &'static str> {
        let json = |part| serde_json::from_slice::<Value>(&decode(part)?).ok();
        let parts = || {
            let (message, signature) = token.rsplit_once('.')?;
            let (head, claims) = message.split_once('.')?;
            Some((message, json(head)?, json(claims)?, decode(signature)?))
        };
        let (message, head, claims, signature) = parts().ok_or("is not a JSON Web Token")?;
        let agrees = |key: &Value, field: &str| {
            key[field].is_null() || head[field].is_null() || key[field] == head[field]
        };
        let mut keys = self
            .0
            .iter()
            .filter(|key| agrees(key, "kid") && agrees(key, "alg") && key["use"] != "enc");
        let algorithm = head["alg"].as_str().filter(|_| head["crit"].is_null()).unwrap_or_default();
        let audiences =
            claims["aud"].as_array().map_or(std::slice::from_ref(&claims["aud"]), Vec::as_slice);
        if !keys.any(|key| check(key, algorithm, message.as_bytes(), &signature).is_some()) {
            Err("is not signed by a known key with a supported algorithm")
        } else if claims["exp"].as_f64().ok_or("has no claim exp")? + LEEWAY < now {
            Err("has expired")
        } else if claims["nbf"].as_f64().is_some_and(|from| now + LEEWAY < from) {
            Err("is not valid yet")
        } else if route.jwt_issuer.as_ref().is_some_and(|issuer| claims["iss"] != **issuer) {
            Err("is from another issuer")
        } else if route
            .jwt_audience
            .as_ref()
            .is_some_and(|it| !audiences.iter().any(|audience| audience == it))
        {
            Err("is for another audience")
        } else {
            Ok(claims["sub"].as_str().unwrap_or_default().to_owned())
        }
    }
}

/// `Some` if a key has made the signature with this algorithm.
fn check(key: &Value, algorithm: &str, message: &[u8], signed: &[u8]) -> Option<()> {
    let part = |name: &str| decode(key[name].as_str()?);
    let rsa = |how| {
        RsaPublicKeyComponents { n: part("n")?, e: part("e")? }.verify(how, message, signed).ok()
    };
    let curve = |how| {
        let point = [vec![4], part("x")?, part("y")?].concat();
        UnparsedPublicKey::new(how, point).verify(message, signed).ok()
    };
    let secret = || part("k").filter(|secret| !secret.is_empty());
    let shared = |how| hmac::verify(&hmac::Key::new(how, &secret()?), message, signed).ok();
    match (key["kty"].as_str()?, algorithm) {
        ("RSA", "RS256") => rsa(&signature::RSA_PKCS1_2048_8192_SHA256),
        ("RSA", "RS384") => rsa(&signature::RSA_PKCS1_2048_8192_SHA384),
        ("RSA", "RS512") => rsa(&signature::RSA_PKCS1_2048_8192_SHA512),
        ("RSA", "PS256") => rsa(&signature::RSA_PSS_2048_8192_SHA256),
        ("EC", "ES256") => curve(&signature::ECDSA_P256_SHA256_FIXED),
        ("EC", "ES384") => curve(&signature::ECDSA_P384_SHA384_FIXED),
        ("OKP", "EdDSA") => {
            UnparsedPublicKey::new(&signature::ED25519, part("x")?).verify(message, signed).ok()
        }
        ("oct", "HS256") => shared(hmac::HMAC_SHA256),
        _ => None,
    }
}
