//! One page of a bucket's listing, in the style of `ListObjectsV2` or of `ListObjects`.
//!
//! A server that knows only the older style ignores `list-type`, so the page itself shows how to continue.

use roxmltree::{Document, Node};

/// The place at which the next page starts.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Cursor {
    /// The `continuation-token` of `ListObjectsV2`.
    Token(String),
    /// The `marker` of `ListObjects`.
    Marker(String),
}

/// An object in a listing.
#[derive(Debug, PartialEq)]
pub(super) struct Listed {
    pub(super) name: String,
    /// The length in bytes, if the server states it.
    pub(super) size: Option<usize>,
}

#[derive(Debug, PartialEq)]
pub(super) struct Page {
    pub(super) objects: Vec<Listed>,
    /// The start of the next page, unless this is the last.
    pub(super) next: Option<Cursor>,
}

fn children<'a, 'i>(
    parent: Node<'a, 'i>,
    name: &'static str,
) -> impl Iterator<Item = Node<'a, 'i>> {
    (parent.children()).filter(move |it| it.tag_name().name() == name)
}

/// Returns the value of the child called `name`, unless that is missing or empty.
fn field<T: std::str::FromStr>(
    parent: Node<'_, '_>,
    name: &'static str,
) -> Result<Option<T>, String> {
    let mut all = children(parent, name);
    let text = all.next().and_then(|it| it.text());
    if all.next().is_some() {
        return Err(format!("it repeats `{name}`"));
    }
    let invalid = |_| format!("its `{name}` is invalid");
    text.map(str::parse).transpose().map_err(invalid)
}

impl Page {
    /// Parses the body of a response. Fails if its parts disagree.
    pub(super) fn parse(body: &str) -> Result<Page, String> {
        let document = Document::parse(body).map_err(|error| error.to_string())?;
        let root = document.root_element();
        if root.tag_name().name() != "ListBucketResult" {
            return Err("it is not a listing".to_string());
        }
        let mut objects = Vec::new();
        for entry in children(root, "Contents") {
            objects.push(Listed {
                name: field(entry, "Key")?.ok_or("an object has no `Key`")?,
                size: field(entry, "Size")?,
            });
        }
        if children(root, "CommonPrefixes").any(|it| it.first_element_child().is_some()) {
            return Err("it has `CommonPrefixes`, although there is no delimiter".to_string());
        }
        if field(root, "KeyCount")?.is_some_and(|count: usize| count != objects.len()) {
            return Err(format!("its `KeyCount` is not {}", objects.len()));
        }
        let is_truncated = field(root, "IsTruncated")? == Some(true);
        let next = match field(root, "NextContinuationToken")? {
            Some(token) => Some(Cursor::Token(token)),
            // `NextMarker` is required only with a delimiter.
            None if is_truncated => {
                let last = objects.last().map(|it| it.name.clone());
                let marker = field(root, "NextMarker")?.or(last);
                Some(Cursor::Marker(
                    marker.ok_or("it is truncated, but has no key to continue from")?,
                ))
            }
            None => None,
        };
        Ok(Page { objects, next })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_is_the_last_only_if_all_of_it_says_so() {
        let (key, more) = (
            "<Contents><Key>a</Key></Contents>",
            "<IsTruncated>true</IsTruncated>",
        );
        let marker = |name: &str| Ok(Some(Cursor::Marker(name.to_string())));
        let token = "<NextContinuationToken>t</NextContinuationToken>";
        let cases: [(&[&str], _); 9] = [
            (&[key, "<IsTruncated>false</IsTruncated>"], Ok(None)),
            (&[key, more, token], Ok(Some(Cursor::Token("t".into())))),
            (&[key, more], marker("a")),
            (&[key, more, "<NextMarker>b</NextMarker>"], marker("b")),
            (&[more], Err(())),
            (&[key, "<IsTruncated>maybe</IsTruncated>"], Err(())),
            (&[key, "<KeyCount>2</KeyCount>"], Err(())),
            (&["<Contents><Size>1</Size></Contents>"], Err(())),
            (
                &["<CommonPrefixes><Prefix>a/</Prefix></CommonPrefixes>"],
                Err(()),
            ),
        ];
        for (parts, expected) in cases {
            let body = format!("<ListBucketResult>{}</ListBucketResult>", parts.concat());
            let next = Page::parse(&body).map(|it| it.next).map_err(drop);
            assert_eq!(next, expected, "{body}");
        }
        assert!(Page::parse("<Error><Key>a</Key></Error>").is_err());
    }
}
