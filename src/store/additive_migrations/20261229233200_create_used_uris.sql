-- The redirect URIs that a client used through a wildcard of its exceptions.
CREATE TABLE used_uris (
    tenant         text        NOT NULL,
    client_uuid    uuid        NOT NULL,
    after_logout   boolean     NOT NULL,
    -- Without its parameters, which may hold secrets.
    uri            text        NOT NULL,
    has_parameters boolean     NOT NULL,
    first_used_at  timestamptz NOT NULL,
    last_used_at   timestamptz NOT NULL,
    PRIMARY KEY (tenant, client_uuid, after_logout, uri, has_parameters)
);

CREATE INDEX used_uris_expiry ON used_uris (last_used_at);
