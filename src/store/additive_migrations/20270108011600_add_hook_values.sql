-- What the hook for claims has last supplied for a session, as JSON. It is a text, because jsonb refuses some valid strings.
ALTER TABLE token_families ADD COLUMN hook_values text;
