-- The console lists the few organizations that have a login rule.
CREATE INDEX CONCURRENTLY organizations_with_login_rule ON organizations (tenant, slug) WHERE require IS NOT NULL;
