//! Lists the messages, enums and calls of the gRPC API. All of them may grow here; the generated Rust types have rules of their own.

use prost_types::field_descriptor_proto::Label;
use prost_types::{DescriptorProto, EnumDescriptorProto, FileDescriptorSet};

use super::listing::Listing;

/// A line for each message, enum and call.
pub fn listing(descriptors: &FileDescriptorSet) -> Listing {
    let mut listing = Listing::default();
    for file in descriptors.file.iter().filter(|file| !file.package().starts_with("google.")) {
        types(&mut listing, file.package(), &file.message_type, &file.enum_type);
        for service in &file.service {
            for method in &service.method {
                let side = |is_stream: bool, name: &str| {
                    format!("{}{}", if is_stream { "stream " } else { "" }, &name[1..])
                };
                let request = side(method.client_streaming(), method.input_type());
                let response = side(method.server_streaming(), method.output_type());
                let path = format!("/{}.{}/{}", file.package(), service.name(), method.name());
                listing.add(&path, [format!("{request} -> {response}")]);
            }
        }
    }
    listing
}

fn types(
    listing: &mut Listing,
    scope: &str,
    messages: &[DescriptorProto],
    enums: &[EnumDescriptorProto],
) {
    for message in messages {
        let fields = message.field.iter().map(|field| {
            let scalar = field.r#type().as_str_name().trim_start_matches("TYPE_").to_lowercase();
            let kind = field.type_name().strip_prefix('.').unwrap_or(&scalar);
            let choice = field.oneof_index.map(|at| message.oneof_decl[at as usize].name());
            let label = match choice {
                _ if field.proto3_optional() => "optional ".to_owned(),
                Some(choice) => format!("oneof {choice} "),
                None if field.label() == Label::Repeated => "repeated ".to_owned(),
                None => String::new(),
            };
            format!("{label}{kind} {} = {}", field.name(), field.number())
        });
        let name = format!("{scope}.{}", message.name());
        listing.add(&name, fields);
        types(listing, &name, &message.nested_type, &message.enum_type);
    }
    for it in enums {
        let values = it.value.iter().map(|value| format!("{} = {}", value.name(), value.number()));
        listing.add(&format!("{scope}.{}", it.name()), values);
    }
}
