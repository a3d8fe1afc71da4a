-- The scopes that the user has granted in each organization, by its id. An administrator's consent is under `*`.
-- Null for a consent of version 0.3, which covers the organizations in which its client has a live session.
ALTER TABLE consents ADD COLUMN organization_scopes jsonb;
