-- What an import has left in an account. `users import --update` changes the account only while it still has these digests.
CREATE TABLE import_states (
    tenant          text        NOT NULL,
    user_id         uuid        NOT NULL,
    account_digest  bytea       NOT NULL,
    -- It follows a rehash, and no other change of the password.
    password_digest bytea,
    -- What the next line is compared with.
    line            jsonb       NOT NULL,
    imported_at     timestamptz NOT NULL,
    PRIMARY KEY (tenant, user_id),
    FOREIGN KEY (tenant, user_id) REFERENCES users (tenant, id) ON DELETE CASCADE
);
