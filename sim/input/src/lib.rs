//! Reads text files in UTF-8, or in UTF-16 with a byte order mark.
//!
//! This is the input layer for histories and scenarios. It reads files, pipes and standard input,
//! and decompresses a file whose name ends in `.gz`. Lines end in LF or CRLF. Nothing is guessed
//! from the contents.
//!
//! ```
//! let utf16: Vec<u8> = "\u{feff}nodes: 3\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
//! assert_eq!(squall_input::decode(utf16).unwrap(), "nodes: 3\n");
//!
//! let error = squall_input::decode(b"name: caf\xe9".to_vec()).unwrap_err();
//! assert_eq!(error.position(), Some((1, 10)));
//! ```

pub mod atomic;
pub mod bounded;
mod encoding;
mod error;
mod gzip;
mod lines;
mod quote;
pub mod secrets;
mod source;
pub mod units;

pub use encoding::{LossyText, check_characters, decode, decode_lossy};
pub use error::{Error, Flaw};
pub use gzip::{decompress, is_gzip};
pub use lines::{normalize, normalize_owned, position};
pub use quote::{escape, excerpt, needs_escape};
pub use source::{is_stdin, read_bytes, read_text};
