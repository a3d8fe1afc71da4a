-- Requests of devices (RFC 8628), by the hashes of their two codes. An allowed one has a row in authorization_codes under device_hash.
CREATE TABLE device_requests (
    tenant      text        NOT NULL,
    device_hash bytea       NOT NULL CHECK (octet_length(device_hash) = 32),
    user_hash   bytea       NOT NULL CHECK (octet_length(user_hash) = 32),
    client_uuid uuid        NOT NULL,
    -- The query of the authorization request.
    parameters  text        NOT NULL,
    -- Null until the user answers.
    is_allowed  boolean,
    polled_at   timestamptz,
    expires_at  timestamptz NOT NULL,
    PRIMARY KEY (tenant, device_hash),
    UNIQUE (tenant, user_hash)
);
CREATE INDEX device_requests_client ON device_requests (tenant, client_uuid, expires_at);
CREATE INDEX device_requests_expiry ON device_requests (expires_at);
