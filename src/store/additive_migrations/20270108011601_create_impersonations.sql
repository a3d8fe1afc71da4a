-- Who has used which application as which user. The session itself is the row of browser_sessions with the same id.
-- The impersonator has no foreign key, because the user's record must outlast that account.
CREATE TABLE impersonations (
    tenant           text        NOT NULL,
    id               uuid        NOT NULL,
    user_id          uuid        NOT NULL,
    impersonator_id  uuid        NOT NULL,
    impersonator_sid uuid        NOT NULL,
    ip               text        NOT NULL,
    client_uuid      uuid        NOT NULL,
    client_id        text        NOT NULL,
    reason           text        NOT NULL,
    created_at       timestamptz NOT NULL,
    expires_at       timestamptz NOT NULL,
    ended_at         timestamptz,
    PRIMARY KEY (tenant, id),
    FOREIGN KEY (tenant, user_id) REFERENCES users (tenant, id) ON DELETE CASCADE
);
CREATE INDEX impersonations_user ON impersonations (tenant, user_id, created_at);
CREATE INDEX impersonations_open ON impersonations (expires_at) WHERE ended_at IS NULL;
CREATE INDEX impersonations_expiry ON impersonations (expires_at);

ALTER TABLE organizations ADD COLUMN allow_impersonation boolean NOT NULL DEFAULT true;

-- The tokens of an impersonation are no use of the application by its user.
CREATE OR REPLACE FUNCTION keep_last_use() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF current_setting('hellojohn.moving', true) IS DISTINCT FROM OLD.tenant
        AND OLD.amr[1] IS DISTINCT FROM 'urn:hellojohn:impersonation' THEN
        PERFORM store_last_use(OLD.tenant, OLD.user_id, OLD.client_id,
            last_use_of_family(OLD.tenant, OLD.id, OLD.created_at, OLD.refreshed_at));
    END IF;
    RETURN OLD;
END
$$;
