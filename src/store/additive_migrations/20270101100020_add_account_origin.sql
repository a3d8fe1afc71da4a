-- 'tenant' or 'organization'. Older nodes record neither.
ALTER TABLE users ADD COLUMN account_origin text NOT NULL DEFAULT 'unknown';
