//! `grpc`: the listener at which services check tokens.

use crate::ServerConfig;
use crate::section_reader::SectionReader;
use crate::setting::section;
use crate::value::net::{self, ListenAddr};
use crate::value::pem::{self, Pem};

section! {
    /// The gRPC listener.
    pub struct GrpcConfig in "grpc" {
        /// Where the gRPC listener binds: `host:port`, or `:port` for every interface. The usual port is 50051.
        addr: Option<ListenAddr> = Unset("no gRPC"), env ["GRPC_ADDR"], Public, net::listen_addr;
        /// The certificate chain of the gRPC listener, as a path or inline PEM.
        tls_cert_file: Option<Pem> = Unset("plain HTTP/2"), env ["GRPC_TLS_CERT_FILE"], PathOrSecret,
            pem::certificates;
        /// The private key of the gRPC listener, as a path or inline PEM.
        tls_key_file: Option<Pem> = Unset("plain HTTP/2"), env ["GRPC_TLS_KEY_FILE"], PathOrSecret,
            pem::private_key;
        /// CA certificates for mutual TLS, as a path or inline PEM. Each caller needs a certificate from one of them, in
        /// addition to its credentials.
        tls_client_ca_file: Option<Pem> = Unset("callers need no certificate"), env ["GRPC_TLS_CLIENT_CA_FILE"],
            PathOrSecret, pem::certificates;
    }
}

impl GrpcConfig {
    pub(crate) fn validate(&self, server: &ServerConfig, intake: &mut SectionReader<'_>) {
        let has_tls = self.tls_cert_file.is_some();
        if has_tls != self.tls_key_file.is_some() {
            intake.conflict(
                &["grpc.tls_cert_file", "grpc.tls_key_file"],
                "certificate and key belong together, and one is missing",
                "set both grpc.tls_cert_file and grpc.tls_key_file, or none",
            );
        }
        if self.tls_client_ca_file.is_some() && !has_tls {
            intake.conflict(
                &["grpc.tls_client_ca_file", "grpc.tls_cert_file"],
                "mutual TLS needs a certificate for the listener",
                "set grpc.tls_cert_file and grpc.tls_key_file",
            );
        }
        let Some(addr) = &self.addr else { return };
        if addr.port != 0 && *addr == server.addr {
            intake.conflict(
                &["grpc.addr", "server.addr"],
                "is the address of the public listener",
                "use another port",
            );
        }
        if !has_tls && !addr.is_loopback() && server.trusted_proxies.is_empty() {
            intake.warn(
                "grpc.addr",
                "credentials and tokens are sent without encryption; set grpc.tls_cert_file",
            );
        }
    }
}
