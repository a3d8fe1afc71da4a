-- Version 0.3 revokes and renews a consent without touching `organization_scopes`. The revoked organizations would come back.
CREATE FUNCTION forget_organization_scopes() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.organization_scopes := NULL;
    RETURN NEW;
END
$$;

CREATE TRIGGER forget_organization_scopes BEFORE UPDATE OF revoked_at ON consents
    FOR EACH ROW WHEN (OLD.revoked_at IS NULL AND NEW.revoked_at IS NOT NULL) EXECUTE FUNCTION forget_organization_scopes();
