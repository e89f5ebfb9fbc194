//! Identities, rights and audit records, in every face.
