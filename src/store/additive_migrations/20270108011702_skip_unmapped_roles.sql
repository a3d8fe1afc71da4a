-- The same result as before. Most users have no mapped role, and then one look-up replaces one for each of their roles.
CREATE OR REPLACE FUNCTION role_terms(of_tenant text, of_user uuid) RETURNS TABLE (name text, terms jsonb) LANGUAGE sql STABLE AS $$
    SELECT r.role, COALESCE(to_jsonb((extract(epoch FROM r.expires_at) * 1000)::bigint),
        CASE WHEN EXISTS (SELECT FROM mapped_roles m WHERE m.tenant = of_tenant AND m.user_id = of_user)
        THEN to_jsonb(ARRAY(
            SELECT m.source FROM mapped_roles m WHERE m.tenant = of_tenant AND m.user_id = of_user AND m.role = r.role))
        ELSE '[]' END)
    FROM user_roles r WHERE r.tenant = of_tenant AND r.user_id = of_user
$$;
