//! Signs requests with AWS Signature Version 4.

use crate::{clients::protocol::HttpRequest, file::S3Options, template::Values};
use chrono::{DateTime, Datelike as _, Timelike as _};
use hmac_sha256::{HMAC, Hash};

pub(crate) struct Key {
    pub(crate) id: String,
    pub(crate) secret: String,
    pub(crate) region: String,
}

impl Key {
    /// Returns `None` if requests are anonymous.
    pub(crate) fn of(options: &S3Options, values: &Values) -> Option<Key> {
        Some(Key {
            id: options.access_key.as_ref()?.expand(values),
            secret: options.secret_key.as_ref()?.expand(values),
            region: options.region.expand(values),
        })
    }

    /// Adds the signature to `request`, whose path and query must be in their canonical form.
    pub(super) fn sign(&self, request: &mut HttpRequest, host: &str, nanoseconds: i64) {
        let now = DateTime::from_timestamp_nanos(nanoseconds);
        let day = format!("{:04}{:02}{:02}", now.year(), now.month(), now.day());
        let time = format!(
            "{day}T{:02}{:02}{:02}Z",
            now.hour(),
            now.minute(),
            now.second()
        );
        let hash = |text: &str| hex::encode(Hash::hash(text.as_bytes()));
        let content = hash(request.body.as_deref().unwrap_or_default());
        let headers = [
            ("host", host),
            ("x-amz-content-sha256", &content),
            ("x-amz-date", &time),
        ];
        let names = headers.map(|it| it.0).join(";");
        let lines = headers
            .map(|(name, value)| format!("{name}:{value}\n"))
            .concat();
        let (path, query) = request.path.split_once('?').unwrap_or((&request.path, ""));
        let canonical = [&request.method, path, query, &lines, &names, &content].join("\n");
        let scope = [&day, &self.region, "s3", "aws4_request"];
        let secret = format!("AWS4{}", self.secret).into_bytes();
        let key = scope
            .iter()
            .fold(secret, |key, it| HMAC::mac(it, key).into());
        let scope = scope.join("/");
        let text = format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{}", hash(&canonical));
        let authorization = format!(
            "AWS4-HMAC-SHA256 Credential={}/{scope}, SignedHeaders={names}, Signature={}",
            self.id,
            hex::encode(HMAC::mac(text, key))
        );
        let all = headers
            .into_iter()
            .chain([("authorization", &*authorization)]);
        (request.headers).extend(all.map(|(name, value)| (name.into(), value.into())));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_signature_is_that_of_the_example_in_the_s3_reference() {
        let key = Key {
            id: "id".into(),
            secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY".into(),
            region: "us-east-1".into(),
        };
        let mut request = HttpRequest {
            method: "GET".into(),
            path: "/?max-keys=2&prefix=J".into(),
            headers: Vec::new(),
            body: None,
        };
        let may_24_2013 = 1_369_353_600 * 1_000_000_000;
        key.sign(&mut request, "examplebucket.s3.amazonaws.com", may_24_2013);
        let expected = "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7";
        assert!(
            request.headers[3].1.ends_with(expected),
            "{:?}",
            request.headers
        );
    }
}
