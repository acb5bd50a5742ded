//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub mod inputs;
pub mod platform;

pub use crate::{
    disk::{
        Adoption, AnyOrigin, FIRST_ADOPTED_ID, LayerLookup, ROOT_LAYER, Store, VOLUMES_DIR,
        adopted_id, is_in_root_layer,
    },
    file_call_log::FileCallLog,
    net::{CutOff, CutOffKind, Interceptor, MessageSelector, RelayedWrite, SentMessage},
    pause::Pauses,
    work::{RunWork, Work, WorkObserver, take_run_work},
};
