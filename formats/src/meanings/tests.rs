//! Tests of meanings.
