//! Causal replicas that forget, lag or miss a deletion.
