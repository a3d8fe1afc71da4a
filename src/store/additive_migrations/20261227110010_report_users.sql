-- Triggers write these events, so that no way to change an account can forget them. A login fires none of them.
CREATE FUNCTION report_user() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    fields jsonb;
BEGIN
    IF TG_OP = 'INSERT' THEN
        PERFORM write_event(NEW.tenant, 'user.created', NEW.id, '{}');
    ELSIF TG_OP = 'DELETE' THEN
        PERFORM write_event(OLD.tenant, 'user.deleted', OLD.id, jsonb_build_object('email', OLD.email));
    ELSE
        SELECT jsonb_agg(field) INTO fields
        FROM unnest(ARRAY['email', 'email_verified', 'given_name', 'family_name', 'picture', 'locale', 'custom']) AS field
        WHERE to_jsonb(OLD) -> field <> to_jsonb(NEW) -> field;
        IF fields IS NOT NULL THEN
            PERFORM write_event(NEW.tenant, 'user.updated', NEW.id,
                jsonb_strip_nulls(jsonb_build_object('fields', fields, 'previous_email', NULLIF(OLD.email, NEW.email))));
        END IF;
        IF OLD.status = NEW.status THEN
            -- A login also resets a lockout, but it does not change the account's version.
            IF OLD.locked_until > NEW.updated_at AND NEW.locked_until IS NULL THEN
                PERFORM write_event(NEW.tenant, 'user.unlocked', NEW.id, '{}');
            END IF;
        ELSIF NEW.status = 'locked' THEN
            PERFORM write_event(NEW.tenant, 'user.locked', NEW.id, '{"reason": "administrator"}');
        ELSE
            PERFORM write_event(NEW.tenant, CASE WHEN NEW.status = 'disabled' THEN 'user.disabled'
                WHEN OLD.status = 'locked' THEN 'user.unlocked' ELSE 'user.enabled' END, NEW.id, '{}');
        END IF;
    END IF;
    RETURN NULL;
END
$$;

-- The arguments are the event's type, and its data. Rows that go with their account have no event of their own.
CREATE FUNCTION report_row_of_user() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    changed record;
BEGIN
    IF TG_OP = 'DELETE' THEN changed = OLD; ELSE changed = NEW; END IF;
    PERFORM write_event(tenant, TG_ARGV[0], id, COALESCE(TG_ARGV[1]::jsonb, jsonb_build_object('role', to_jsonb(changed) -> 'role')))
    FROM users WHERE tenant = changed.tenant AND id = changed.user_id;
    RETURN NULL;
END
$$;

CREATE TRIGGER report_written AFTER INSERT OR UPDATE OF updated_at, status, email, picture ON users
    FOR EACH ROW WHEN (has_events(NEW.tenant))
    EXECUTE FUNCTION report_user();
CREATE TRIGGER report_deleted AFTER DELETE ON users
    FOR EACH ROW WHEN (has_events(OLD.tenant))
    EXECUTE FUNCTION report_user();
CREATE TRIGGER report_granted AFTER INSERT ON user_roles
    FOR EACH ROW WHEN (has_events(NEW.tenant))
    EXECUTE FUNCTION report_row_of_user('role.granted');
CREATE TRIGGER report_revoked AFTER DELETE ON user_roles
    FOR EACH ROW WHEN (has_events(OLD.tenant))
    EXECUTE FUNCTION report_row_of_user('role.revoked');
CREATE TRIGGER report_locked AFTER UPDATE OF held_until ON wrong_proofs
    FOR EACH ROW WHEN (NEW.held_until > COALESCE(OLD.held_until, '-infinity') AND has_events(NEW.tenant))
    EXECUTE FUNCTION report_row_of_user('user.locked', '{"reason": "wrong_factors"}');
