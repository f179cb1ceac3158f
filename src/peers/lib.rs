//! How nodes reach each other before they have certificates, and what they learn from Kubernetes.

#![forbid(unsafe_code)]

pub mod channel;
pub mod kubernetes;
