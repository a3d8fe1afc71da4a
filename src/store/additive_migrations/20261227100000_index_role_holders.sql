CREATE INDEX CONCURRENTLY user_roles_holders ON user_roles (tenant, role, user_id);
