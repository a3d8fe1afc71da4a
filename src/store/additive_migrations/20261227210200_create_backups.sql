-- The backups that exist, for the age of the last one and for the master keys that they need.
-- Only the global database has rows.
CREATE TABLE backups (
    made_at     timestamptz PRIMARY KEY,
    place       text        NOT NULL,
    key_ids     text[]      NOT NULL,
    is_complete boolean     NOT NULL
);
