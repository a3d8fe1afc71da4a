-- When the tokens that a client gets for itself were last revoked. Those tokens have no rows of their own.
CREATE TABLE client_revocations (
    tenant      text        NOT NULL,
    -- The nil UUID stands for all clients of the tenant.
    client_uuid uuid        NOT NULL,
    revoked_at  timestamptz NOT NULL,
    PRIMARY KEY (tenant, client_uuid)
);
