-- What a passkey brings from the system that registered it.
ALTER TABLE passkeys
    -- The account's id as the authenticator keeps it. Null stands for the bytes of `user_id`.
    ADD COLUMN user_handle bytea,
    -- Whether it never logs in alone, even with a PIN.
    ADD COLUMN second_factor_only boolean NOT NULL DEFAULT false;
