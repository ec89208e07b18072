//! Tests of the server's parts that cannot sit beside their code.

mod identity_simulation;
