//! Messages that are known by their descriptors alone: from JSON, over gRPC, and back.

use prost_reflect::{
    DynamicMessage, MessageDescriptor, SerializeOptions,
    prost::{Message as _, bytes::Buf},
};
use tonic::{
    Status,
    codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder},
};

/// For a method whose answers are these.
#[derive(Clone, Debug)]
pub(super) struct Dynamic(pub(super) MessageDescriptor);

impl Codec for Dynamic {
    type Encode = DynamicMessage;
    type Decode = DynamicMessage;
    type Encoder = Dynamic;
    type Decoder = Dynamic;

    fn encoder(&mut self) -> Dynamic {
        self.clone()
    }

    fn decoder(&mut self) -> Dynamic {
        self.clone()
    }
}

impl Encoder for Dynamic {
    type Item = DynamicMessage;
    type Error = Status;

    fn encode(&mut self, message: DynamicMessage, into: &mut EncodeBuf<'_>) -> Result<(), Status> {
        message
            .encode(into)
            .map_err(|e| Status::internal(e.to_string()))
    }
}

impl Decoder for Dynamic {
    type Item = DynamicMessage;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<DynamicMessage>, Status> {
        let whole = from.copy_to_bytes(from.remaining());
        DynamicMessage::decode(self.0.clone(), whole)
            .map(Some)
            .map_err(|e| Status::internal(e.to_string()))
    }
}

/// As etcd's gateway writes it: names as they are in the .proto files, 64-bit numbers as strings, defaults left out.
pub(super) fn to_json(message: &DynamicMessage) -> Result<Vec<u8>, Status> {
    let mut text = vec![];
    let options = SerializeOptions::new().use_proto_field_name(true);
    message
        .serialize_with_options(&mut serde_json::Serializer::new(&mut text), &options)
        .map_err(|e| Status::internal(e.to_string()))?;
    Ok(text)
}
