-- How a session began, where `grant_type` does not tell: `password` for the password grant.
ALTER TABLE token_families ADD COLUMN origin text;
