-- The caller's `X-Correlation-ID`. Null stands for the request id.
ALTER TABLE audit_events ADD COLUMN correlation_id text;
