//! The recording of a clone, in a form that can pass to another process.

use crate::record::{
    binary_recorder::{BinaryRecorder, Contents},
    disk_survey::DiskSurvey,
};
use serde::{Deserialize, Serialize};
use squall_history::{LostOperation, Party, SimTime};
use squall_wire::{Destination, TraceEvent, Traffic, Turn, TurnKind};

/// All that a run from scratch would have given to its recorders.
#[derive(Serialize, Deserialize)]
pub struct CloneRecording {
    /// The compressed log of calls. It is large, and so is not part of the serialized form.
    #[serde(skip)]
    pub calls: Vec<u8>,
    contents: Contents,
    lost: Vec<LostOperation>,
    traffic: Option<Vec<(Event, Option<Place>)>>,
}

impl CloneRecording {
    pub(super) fn new(
        (calls, contents): (Vec<u8>, Contents),
        lost: Vec<LostOperation>,
        traffic: Option<Traffic>,
    ) -> CloneRecording {
        let pairs = |Traffic { events, turns }| {
            let pair = |(event, turn): (_, Option<Turn>)| (Event(event), turn.map(Place));
            events.into_iter().zip(turns).map(pair).collect()
        };
        CloneRecording {
            calls,
            contents,
            lost,
            traffic: traffic.map(pairs),
        }
    }

    /// Fills these recorders, and returns the trace if there is one.
    pub fn deliver(
        self,
        binaries: Option<&BinaryRecorder>,
        disks: Option<&DiskSurvey>,
    ) -> Option<Traffic> {
        if let Some(binaries) = binaries {
            binaries.import(&self.calls, self.contents);
        }
        if let Some(disks) = disks {
            disks.restore(self.lost);
        }
        let pairs = self.traffic?.into_iter();
        let (events, turns) = pairs.map(|(it, turn)| (it.0, turn.map(|it| it.0))).unzip();
        Some(Traffic { events, turns })
    }
}

#[derive(Serialize, Deserialize)]
struct Event(#[serde(with = "EventForm")] TraceEvent);

#[derive(Serialize, Deserialize)]
struct Place(#[serde(with = "TurnForm")] Turn);

#[derive(Serialize, Deserialize)]
#[serde(remote = "TraceEvent")]
struct EventForm {
    at: SimTime,
    from: Party,
    #[serde(with = "DestinationForm")]
    to: Destination,
    arrived: Option<SimTime>,
    held_up: bool,
    about: String,
    text: String,
    because: Option<usize>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Destination")]
enum DestinationForm {
    Host(Party),
    Disk,
    Clock,
    Log,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Turn")]
struct TurnForm {
    connection: u64,
    call: u32,
    #[serde(with = "TurnKindForm")]
    kind: TurnKind,
    content: String,
    is_routine: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "TurnKind")]
enum TurnKindForm {
    Connect,
    Request,
    Response,
    Close,
}
