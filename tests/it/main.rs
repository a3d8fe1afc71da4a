//! Integration tests, with a folder for each area. Plain `scripts/test` leaves out `full`.

mod access;
mod api;
mod checklist;
mod cli;
mod cluster;
mod console;
mod events;
mod full;
mod harness;
mod layers;
mod limits;
mod login;
mod mail;
mod manual;
mod monitoring;
mod oauth;
mod openapi;
mod pages;
mod store;
mod world;
