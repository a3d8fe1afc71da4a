-- A user's roles, each with the sources that map it.
-- A volatile function takes a snapshot of its own. So a statement that has waited for the user's row sees the roles that the
-- holder of the lock has left, which a subquery would not.
CREATE FUNCTION held_roles(of_tenant text, of_user uuid) RETURNS jsonb LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RETURN (
        SELECT COALESCE(jsonb_object_agg(r.role, ARRAY(
            SELECT m.source FROM mapped_roles m WHERE m.tenant = of_tenant AND m.user_id = of_user AND m.role = r.role)), '{}')
        FROM user_roles r WHERE r.tenant = of_tenant AND r.user_id = of_user);
END
$$;
