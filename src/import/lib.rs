//! Converts the exports of other systems into the requests and files of hellojohn. It opens no file and no connection.

pub mod keycloak;
pub mod user_file;
