CREATE INDEX CONCURRENTLY browser_sessions_due ON browser_sessions ((COALESCE(kept_until, expires_at)));
