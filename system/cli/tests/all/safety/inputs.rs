//! Files, schemas, flags and fields that must be read right or refused.
