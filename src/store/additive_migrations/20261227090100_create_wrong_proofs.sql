-- Wrong second factors in a row, of all kinds together, and the lockout that follows from them.
CREATE TABLE wrong_proofs (
    tenant       text    NOT NULL,
    user_id      uuid    NOT NULL,
    wrong_proofs integer NOT NULL,
    held_until   timestamptz,
    PRIMARY KEY (tenant, user_id),
    FOREIGN KEY (tenant, user_id) REFERENCES users (tenant, id) ON DELETE CASCADE
);
