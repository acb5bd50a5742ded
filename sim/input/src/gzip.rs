//! Decompresses the files whose names end in `.gz`.

use crate::error::Error;
use flate2::bufread::MultiGzDecoder;
use std::{io::Read, path::Path};

/// Returns whether the name ends in `.gz`, in any letter case.
pub fn is_gzip(path: &Path) -> bool {
    path.extension()
        .is_some_and(|extension| extension.eq_ignore_ascii_case("gz"))
}

/// Returns the contents of the file at `path`, given its `bytes`. They are decompressed only if the
/// name ends in `.gz`.
///
/// # Errors
/// If the gzip data is invalid, or expands to more than `limit` bytes.
pub fn decompress(path: &Path, bytes: Vec<u8>, limit: u64) -> Result<Vec<u8>, Error> {
    if !is_gzip(path) {
        return Ok(bytes);
    }
    let mut contents = Vec::new();
    MultiGzDecoder::new(&bytes[..])
        .take(limit.saturating_add(1))
        .read_to_end(&mut contents)
        .map_err(Error::Gzip)?;
    if contents.len() as u64 > limit {
        return Err(Error::TooLarge { limit });
    }
    contents.shrink_to_fit();
    Ok(contents)
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::{Compression, write::GzEncoder};
    use std::io::Write;

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    }

    fn read(name: &str, bytes: &[u8]) -> Result<Vec<u8>, String> {
        decompress(Path::new(name), bytes.to_vec(), 2048).map_err(|error| error.to_string())
    }

    #[test]
    fn only_the_name_decides() {
        let compressed = gzip(b"text");
        assert_eq!(read("a.yaml.gz", &compressed).unwrap(), b"text");
        assert_eq!(read("A.YAML.GZ", &compressed).unwrap(), b"text");
        assert_eq!(read("a.yaml", &compressed).unwrap(), compressed);
        assert_eq!(read("-", &compressed).unwrap(), compressed);
        let error = read("a.gz", b"this is plain text").unwrap_err();
        assert!(error.contains("rename it"), "{error}");
    }

    #[test]
    fn members_are_joined_and_limited() {
        let members = [gzip(b"a\n"), gzip(b"b\n")].concat();
        assert_eq!(read("a.gz", &members).unwrap(), b"a\nb\n");
        assert_eq!(read("a.gz", &gzip(&[b'a'; 2048])).unwrap().len(), 2048);
        let error = read("a.gz", &gzip(&[b'a'; 2049])).unwrap_err();
        assert!(error.contains("more than the limit of 2 KiB"), "{error}");
    }

    #[test]
    fn truncated_data_is_rejected() {
        let whole = gzip(b"nodes: 3\n");
        for length in 0..whole.len() {
            let error = read("a.gz", &whole[..length]).unwrap_err();
            assert!(error.contains("truncated"), "{length}: {error}");
        }
    }
}
