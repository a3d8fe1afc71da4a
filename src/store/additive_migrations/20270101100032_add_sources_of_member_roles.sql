-- For each of `roles`, the sources that map it. A role that a user has given has none.
-- A role of version 0.3 has no entry, and counts like a user's until its source next maps it.
ALTER TABLE organization_members ADD COLUMN role_sources jsonb;
