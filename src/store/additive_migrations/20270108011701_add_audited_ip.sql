-- The IP address of the session's newest audited refresh. A tenant that audits refreshes hourly also audits one from another address.
ALTER TABLE token_families ADD COLUMN audited_ip text;
