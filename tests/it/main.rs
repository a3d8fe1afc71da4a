//! Integration tests: one module a scenario.

mod account;
mod admin;
mod applications;
mod browser;
mod chart;
mod checklist;
mod cli;
mod cluster;
mod gating;
mod harness;
mod layers;
mod limits;
mod manual;
mod monitoring;
mod openapi;
mod prometheus;
mod store;
