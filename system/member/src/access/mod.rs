//! Who calls, and whether the call is allowed.
//!
//! Each gRPC call passes [`admission`]. There [`caller`] identifies it by its [`token`] or its certificate ([`identity`]), and the table of
//! [`rights`] is checked. What a caller has opened ends with its [`login`], in every face. [`users`] says which users and roles count in a
//! keyspace, and [`standing`] checks the rights of an open stream again. A write may carry the tokens of locks ([`fence`]), and
//! [`guard`] is the service that says which keys need them. [`leader_watch`] refuses calls that need a leader while there is
//! none.

pub mod caller;
pub mod fence;
pub mod leader_watch;
pub mod standing;
pub mod users;
