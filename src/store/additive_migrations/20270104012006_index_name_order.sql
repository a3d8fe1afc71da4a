CREATE INDEX CONCURRENTLY users_by_name ON users (tenant, name_order, id);
