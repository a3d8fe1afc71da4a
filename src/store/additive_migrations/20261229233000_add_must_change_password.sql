-- The password allows no login until the user has replaced it.
ALTER TABLE users ADD COLUMN must_change_password boolean NOT NULL DEFAULT false;
-- Set while a login waits for that new password: what its second factor adds to `amr`. Empty without one.
ALTER TABLE mfa_tokens ADD COLUMN second_amr text[];
