//! What nodes answer, on both ports, and from any node one hop to the owner: real nodes on loopback. Where the first has all
//! replicas, every other one has to hand over.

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
