//! What the server hands to the faces: the connection of a client, and the body of an HTTP request.

pub mod body;
pub mod stream;
