-- For "what was done to this account". An operator with many events may have made it beforehand, concurrently.
CREATE INDEX IF NOT EXISTS audit_events_target ON audit_events (target, at) WHERE target IS NOT NULL;
