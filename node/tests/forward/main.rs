//! Tests both ports and request forwarding with real nodes on loopback. When the first node has all
//! replicas, the others must forward.

mod audiences;
mod catalog;
mod clients;
mod divergence;
mod find;
mod http;
mod jobs;
mod killed;
mod moving;
mod prove;
mod reads;
mod signals;
mod support;
mod ways;
