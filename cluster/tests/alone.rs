//! Single-node tests. They share a binary because each binary recompiles openraft's generic code.

mod checkpoints;
mod common;
mod damage;
mod faults;
mod forgetting;
mod frames;
mod full_disk;
mod planner;
mod recovery;
mod shipping;
mod simulation;
