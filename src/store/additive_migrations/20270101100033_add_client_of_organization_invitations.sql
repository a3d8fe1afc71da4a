-- The application in which an invitation ends.
ALTER TABLE organization_invitations ADD COLUMN client_id text;
