//! Tests of the ready journeys.
