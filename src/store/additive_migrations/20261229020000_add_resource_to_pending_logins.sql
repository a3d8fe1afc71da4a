-- The audience that a login at the password API has asked for (RFC 8707).
ALTER TABLE mfa_tokens ADD COLUMN resource text;
