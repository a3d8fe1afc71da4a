-- A session ends once: when it is revoked, or when its row goes with its account or after its expiry. The argument is its kind.
CREATE FUNCTION report_ended_session() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    details jsonb = jsonb_build_object('kind', TG_ARGV[0], 'reason', CASE
        WHEN current_setting('hellojohn.replaced', true) = OLD.id::text THEN 'replaced'
        WHEN TG_OP <> 'DELETE' THEN NEW.revoke_reason
        WHEN EXISTS (SELECT FROM users WHERE tenant = OLD.tenant AND id = OLD.user_id) THEN 'expired'
        ELSE 'user_deleted' END);
BEGIN
    IF TG_ARGV[0] = 'tokens' THEN
        details = details || jsonb_build_object('sid', COALESCE(OLD.browser_session, OLD.id));
    ELSIF details ->> 'reason' <> 'replaced' THEN
        details = details || jsonb_build_object('sid', COALESCE(OLD.sid, OLD.id));
    END IF;
    PERFORM write_event(OLD.tenant, 'session.ended', OLD.user_id, details, OLD.client_id, OLD.id);
    RETURN NULL;
END
$$;

CREATE TRIGGER report_ended AFTER DELETE OR UPDATE OF revoked_at ON token_families
    FOR EACH ROW WHEN (OLD.revoked_at IS NULL AND has_events(OLD.tenant))
    EXECUTE FUNCTION report_ended_session('tokens');
CREATE TRIGGER report_ended AFTER DELETE OR UPDATE OF revoked_at ON browser_sessions
    FOR EACH ROW WHEN (OLD.revoked_at IS NULL AND has_events(OLD.tenant))
    EXECUTE FUNCTION report_ended_session('browser');
