-- An expired session logs nobody in, but a logout needs its row while anything that was granted in it lives.
-- The sweep sets this to the time at which it looks at the row again.
ALTER TABLE browser_sessions ADD COLUMN kept_until timestamptz;
