-- For a write to the control plane: the members before and after, as JSON.
ALTER TABLE audit_events ADD COLUMN difference text;
