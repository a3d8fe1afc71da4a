CREATE INDEX CONCURRENTLY users_with_sys_admin ON users (tenant) WHERE sys_admin;
