//! The records of services, beside the keys of users.
