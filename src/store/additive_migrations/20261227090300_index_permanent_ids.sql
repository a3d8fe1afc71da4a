CREATE INDEX CONCURRENTLY identities_permanent_id ON identities (tenant, issuer, permanent_id) WHERE permanent_id IS NOT NULL;
