//! Proves once that a type with a large graph of fields is `Send` and `Sync`.
//!
//! Every method of a gRPC service returns a future that must be `Send`. The compiler derives that from all types that the
//! future can reach, again for each method. An explicit implementation ends that search. Without those that this macro
//! makes, the server's crate takes minutes longer to compile.

/// Implements `Send` and `Sync` for a struct. It does not compile unless it names every field, and every field has both.
#[doc(hidden)]
#[macro_export]
macro_rules! send_and_sync {
    ($name:ident { $($field:ident),* }) => {
        const _: fn(&$name) = |$name { $($field),* }| {
            fn has_both<T: Send + Sync>(_: &T) {}
            $(has_both($field);)*
        };
        // SAFETY: the compiler would derive both, as the constant above shows.
        unsafe impl Send for $name {}
        unsafe impl Sync for $name {}
    };
}
