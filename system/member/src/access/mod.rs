//! Who calls, and whether the call is allowed.
//!
//! Each gRPC call passes [`crate::admission`]. There [`caller`] identifies it by its [`crate::token`] or its certificate ([`crate::identity`]), and the table of
//! [`crate::rights`] is checked. What a caller has opened ends with its [`crate::login`], in every face. [`users`] says which users and roles count in a
//! keyspace, and [`standing`] checks the rights of an open stream again. A write may carry the tokens of locks ([`fence`]).
//! [`leader_watch`] refuses calls that need a leader while there is
//! none.

pub mod caller;
pub mod fence;
pub mod leader_watch;
pub mod standing;
pub mod users;
