-- in batches
-- Keeps the evidence that can vanish: audit events expire, and roles and directories are taken away.
WITH batch AS (
    SELECT tenant, id FROM users
    WHERE (tenant, id) > (coalesce(split_part($1, '/', 1), ''), coalesce(split_part($1, '/', 2), repeat('0', 32))::uuid)
    ORDER BY tenant, id LIMIT 500
), filled AS (
    UPDATE users u SET owner_is_known = true FROM batch b
    WHERE (u.tenant, u.id) = (b.tenant, b.id) AND u.owner_is_known IS NULL AND (
        u.directory IS NOT NULL
        OR EXISTS (SELECT 1 FROM user_roles r WHERE (r.tenant, r.user_id) = (u.tenant, u.id) AND r.role LIKE 'sys:%' OFFSET 0)
        OR EXISTS (
            SELECT 1 FROM audit_events e
            WHERE e.target = u.id::text AND e.at <= u.created_at + interval '1 hour' AND e.tenant = u.tenant
              AND e.action = 'user.create' AND e.outcome = 'ok' AND e.actor NOT LIKE '%/scim:%' OFFSET 0))
)
SELECT tenant || '/' || id FROM batch ORDER BY tenant, id;
