-- Turns the aged fixture into a firm with staff and customers. It needs the documents and the users of large_tenant.json.
-- Run aged_tenant.sql and this file, then in the same session:
--
--   SELECT pg_temp.fill_large_tenant('acme', 'UUID OF THE CLIENT intranet');
--
-- docs/develop/tests.md says who is in it.

-- A name as a part of an email address, which has at most 64 bytes before the at sign.
CREATE FUNCTION pg_temp.mailbox_part(name_key text) RETURNS text IMMUTABLE LANGUAGE sql
RETURN nullif(left(regexp_replace(translate(name_key, 'áçéëíıłöøřşßüễ', 'aceeiiloorssue'), '[^a-z-]', '', 'g'), 29), '');

CREATE FUNCTION pg_temp.fill_large_tenant(tenant_slug text, intranet uuid) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    hash text := (SELECT password_hash FROM users WHERE tenant = tenant_slug AND email_key = 'admin@acme.example');
    firms text[] := '{Aurora,Birch,Cobalt,Delta,Ember,Fjord,Granite,Harbor,Iris,Juniper,Kestrel,Lumen,Maple,Nimbus,Orchid,Pioneer,'
        'Quartz,Ridge,Summit,Tundra}';
    trades text[] := '{Analytics,Books,Clinics,Energy,Foods,Labs,Logistics,Media,Robotics,Travel}';
BEGIN
    PERFORM pg_temp.age_tenant(tenant_slug, 2000, 'intranet', intranet, hash);
    DELETE FROM identities WHERE tenant = tenant_slug;
    DELETE FROM user_roles WHERE tenant = tenant_slug;
    DELETE FROM organization_members WHERE tenant = tenant_slug;
    UPDATE token_families SET organization = NULL WHERE tenant = tenant_slug;

    CREATE TEMPORARY TABLE customers AS
    SELECT o, pg_temp.aged_id('organization', o) AS id, coalesce(slug, lower(replace(usual, ' ', '-'))) AS slug,
        coalesce(name, usual) AS name
    FROM generate_series(0, 197) o CROSS JOIN LATERAL (SELECT firms[o % 20 + 1] || ' ' || trades[o / 20 + 1] AS usual) named
    LEFT JOIN (VALUES (0, 'globex', 'Globex'), (1, 'yamada', '山田商事'), (2, 'societe', 'Société Générale des Eaux'),
        (3, 'donau', 'Donaudampfschifffahrtselektrizitätenhauptbetriebswerk Gesellschaft mit beschränkter Haftung'))
        special (o, slug, name) USING (o);
    DELETE FROM organizations WHERE tenant = tenant_slug AND id NOT IN (SELECT id FROM customers);
    UPDATE organizations o SET slug = c.slug, name = c.name, name_key = lower(c.name), custom = '{}'
    FROM customers c WHERE tenant = tenant_slug AND o.id = c.id;

    -- Odd users are staff, and even ones are customers. Each half is numbered from 1.
    CREATE TEMPORARY TABLE placed AS
    SELECT n, pg_temp.aged_id('user', n) AS id, place, n % 2 = 1 AS is_staff, c.id AS organization,
        CASE WHEN n = 2 THEN 'owner'
            ELSE concat_ws('.', pg_temp.mailbox_part(given_key), coalesce(pg_temp.mailbox_part(family_key), 'user')) || n END
        || '@' || coalesce(c.slug, CASE WHEN place > 660 THEN 'initech' ELSE 'acme' END) || '.example' AS email
    FROM generate_series(1, 2000) n CROSS JOIN pg_temp.aged_names(n) CROSS JOIN LATERAL (SELECT (n + 1) / 2 AS place) numbered
    LEFT JOIN customers c ON n % 2 = 0 AND o = CASE WHEN place <= 121 THEN 0 ELSE (place - 122) % 197 + 1 END;
    UPDATE users u SET email = p.email, email_key = p.email,
        account_origin = CASE WHEN is_staff THEN 'tenant' ELSE 'organization' END
    FROM placed p WHERE tenant = tenant_slug AND u.id = p.id;
    INSERT INTO organization_members (tenant, organization_id, user_id, roles, created_at)
    SELECT tenant_slug, organization, id, ARRAY[CASE WHEN place = 1 OR place BETWEEN 122 AND 318 THEN 'owner' ELSE 'member' END], now()
    FROM placed WHERE NOT is_staff;

    INSERT INTO user_roles (tenant, user_id, role, granted_at, expires_at)
    SELECT tenant_slug, id, role, now(),
        CASE WHEN role = 'contractors' OR role = 'finance' AND place % 5 = 0 THEN now() + (place % 60 + 3) * interval '1 day' END
    FROM placed, unnest(ARRAY[('{engineering,finance,hr,legal,marketing,sales,support}'::text[])[place % 7 + 1],
        'team-' || lpad((place % 48 + 1)::text, 2, '0'), CASE WHEN place <= 454 THEN 'payroll' END,
        CASE WHEN place % 22 = 0 THEN 'contractors' END,
        CASE WHEN place % 100 = 0 THEN 'regional-compliance-and-data-protection-officers-emea-and-apac' END]) role
    WHERE is_staff AND place <= 660 AND role IS NOT NULL;
    INSERT INTO user_roles (tenant, user_id, role, granted_at)
    SELECT tenant, id, 'sys:tenant-' || split_part(email_key, '@', 1), now() FROM users
    WHERE tenant = tenant_slug AND email_key IN ('admin@acme.example', 'support@acme.example');

    -- The dormant accounts. Every tenth has never logged in.
    CREATE TEMPORARY TABLE dormant AS SELECT id, place FROM placed WHERE is_staff AND place BETWEEN 421 AND 480;
    UPDATE users u SET created_at = now() - interval '800 days',
        last_login_at = CASE WHEN place % 10 <> 0 THEN now() - (place - 220) * interval '1 day' END
    FROM dormant d WHERE tenant = tenant_slug AND u.id = d.id;
    DELETE FROM token_families WHERE tenant = tenant_slug AND user_id IN (SELECT id FROM dormant);
    DELETE FROM browser_sessions WHERE tenant = tenant_slug AND user_id IN (SELECT id FROM dormant);
    DELETE FROM audit_events WHERE tenant = tenant_slug AND target IN (SELECT id::text FROM dormant);
    -- These have not logged in either, but they are new.
    INSERT INTO users (tenant, id, email, email_key, account_origin, created_at, updated_at)
    SELECT tenant_slug, pg_temp.aged_id('newcomer', n), email, email, 'tenant', now(), now()
    FROM generate_series(1, 8) n, concat('newcomer', n, '@acme.example') email;

    DELETE FROM last_uses WHERE tenant = tenant_slug;
    INSERT INTO last_uses (tenant, user_id, client_id, used_at)
    SELECT tenant, id, client, last_login_at - CASE client WHEN 'payroll' THEN place % 40 ELSE 0 END * interval '1 day'
    FROM placed JOIN users USING (id), unnest('{intranet,payroll}'::text[]) client
    WHERE tenant = tenant_slug AND last_login_at IS NOT NULL AND (client = 'intranet' OR is_staff AND place <= 454 AND place % 9 <> 0);

    DROP TABLE customers, placed, dormant;
    ANALYZE;
END $$;
