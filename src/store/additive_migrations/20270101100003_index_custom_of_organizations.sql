CREATE INDEX CONCURRENTLY organizations_by_custom ON organizations USING gin (custom jsonb_path_ops);
