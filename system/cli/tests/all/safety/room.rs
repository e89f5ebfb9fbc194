//! Members that run out of disk or descriptors, or find damage.
