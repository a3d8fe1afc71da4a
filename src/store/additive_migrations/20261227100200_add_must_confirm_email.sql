-- True for a user who registered while the tenant had registrationDomains.
ALTER TABLE users ADD COLUMN must_confirm_email boolean NOT NULL DEFAULT false;
