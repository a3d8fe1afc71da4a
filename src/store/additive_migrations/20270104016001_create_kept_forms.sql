-- Forms of the console that wait for their author's login or confirmation.
CREATE TABLE kept_forms (
    tenant     text        NOT NULL,
    author     uuid        NOT NULL,
    id         uuid        NOT NULL,
    -- Encrypted for the author's session of the console, because a form can hold secrets.
    sealed     text        NOT NULL,
    expires_at timestamptz NOT NULL,
    PRIMARY KEY (tenant, author, id)
);
CREATE INDEX kept_forms_expiry ON kept_forms (expires_at);
