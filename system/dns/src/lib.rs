//! DNS answers from a catalogue of services.

#![forbid(unsafe_code)]
#![deny(missing_docs)]
