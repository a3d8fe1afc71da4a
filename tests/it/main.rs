//! Integration tests, with a folder for each area. `tests/tiers.txt` says which command runs each folder.

mod access;
mod api;
mod backups;
mod checklist;
mod cli;
mod cluster;
mod console;
mod events;
mod harness;
mod large;
mod layers;
mod limits;
mod login;
mod mail;
mod manual;
mod mixed_releases;
mod monitoring;
mod oauth;
mod openapi;
mod outside;
mod pages;
mod store;
mod timed;
mod world;
