-- A factor that replaces another is reported as added.
CREATE TRIGGER report_added AFTER INSERT ON passkeys
    FOR EACH ROW WHEN (has_events(NEW.tenant))
    EXECUTE FUNCTION report_row_of_user('factor.added', '{"factor": "passkey"}');
CREATE TRIGGER report_removed AFTER DELETE ON passkeys
    FOR EACH ROW WHEN (has_events(OLD.tenant))
    EXECUTE FUNCTION report_row_of_user('factor.removed', '{"factor": "passkey"}');

CREATE TRIGGER report_added AFTER INSERT OR UPDATE OF number ON phone_numbers
    FOR EACH ROW WHEN (has_events(NEW.tenant))
    EXECUTE FUNCTION report_row_of_user('factor.added', '{"factor": "sms"}');
CREATE TRIGGER report_removed AFTER DELETE ON phone_numbers
    FOR EACH ROW WHEN (has_events(OLD.tenant))
    EXECUTE FUNCTION report_row_of_user('factor.removed', '{"factor": "sms"}');

CREATE TRIGGER report_added AFTER INSERT OR UPDATE OF id ON totp_factors
    FOR EACH ROW WHEN (has_events(NEW.tenant))
    EXECUTE FUNCTION report_row_of_user('factor.added', '{"factor": "totp"}');
CREATE TRIGGER report_removed AFTER DELETE ON totp_factors
    FOR EACH ROW WHEN (has_events(OLD.tenant))
    EXECUTE FUNCTION report_row_of_user('factor.removed', '{"factor": "totp"}');
CREATE TRIGGER report_locked AFTER UPDATE OF held_until ON totp_factors
    FOR EACH ROW WHEN (NEW.held_until > COALESCE(OLD.held_until, '-infinity') AND has_events(NEW.tenant))
    EXECUTE FUNCTION report_row_of_user('user.locked', '{"reason": "wrong_factors"}');
