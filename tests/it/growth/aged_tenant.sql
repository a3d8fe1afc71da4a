-- A tenant that has lived. Run this file, then in the same session, as a superuser:
--
--   SELECT pg_temp.age_tenant('acme', 2000, 'web', 'UUID OF THE CLIENT');
--
-- docs/develop/tests.md says what it adds. The same arguments give the same rows. It uses only the columns of
-- version 0.3.0, so that two releases can be compared on it.

-- The fixture skips triggers, but a search needs these two. Version 0.3.0 lacks them.
DO $$
BEGIN
    IF to_regproc('fill_search_of_user') IS NOT NULL THEN
        ALTER TABLE users ENABLE ALWAYS TRIGGER fill_search;
        ALTER TABLE organizations ENABLE ALWAYS TRIGGER fill_search;
    END IF;
END $$;

CREATE FUNCTION pg_temp.aged_id(kind text, n bigint) RETURNS uuid IMMUTABLE LANGUAGE sql
RETURN md5('aged ' || kind || ' ' || n)::uuid;

-- A number below `choices` that looks random.
CREATE FUNCTION pg_temp.aged_pick(kind text, n bigint, choices integer) RETURNS integer IMMUTABLE LANGUAGE sql
RETURN ('x' || left(md5(kind || n), 7))::bit(28)::integer % choices;

-- Odd users are in organization 0. The others share a small one with four more.
CREATE FUNCTION pg_temp.aged_organization(n bigint) RETURNS bigint IMMUTABLE LANGUAGE sql
RETURN CASE WHEN n % 2 = 1 THEN 0 ELSE (n + 9) / 10 END;

-- The keys are spelled out, because `lower` follows the database's locale. The console's benchmark uses these names too.
CREATE FUNCTION pg_temp.aged_names(n bigint, OUT given_name text, OUT given_key text, OUT family_name text, OUT family_key text)
RETURNS SETOF record IMMUTABLE LANGUAGE sql AS $$
    SELECT ('{Ada,José,Søren,Анна,Νίκος,محمد,נועה,प्रिया,美咲,민준,สมชาย,'
            '太郎,Zoë,Łukasz,Jean-François,Siobhán,María de los Ángeles Guadalupe}'::text[])[n % 17 + 1],
        ('{ada,josé,søren,анна,νίκος,محمد,נועה,प्रिया,美咲,민준,สมชาย,'
            '太郎,zoë,łukasz,jean-françois,siobhán,maría de los ángeles guadalupe}'::text[])[n % 17 + 1],
        ('{Lovelace,Müller,O''Brien,Nguyễn,Çelik,Иванова,Παππά,حداد,כהן,शर्मा,王,김,Dvořák,山田,Álvarez,van der Berg,García Márquez,'
            'Smith,Weiß,Işık,da Silva,Okonkwo,Wolfeschlegelsteinhausenbergerdorff-Featherstonehaugh}'::text[])[n % 23 + 1],
        ('{lovelace,müller,o''brien,nguyễn,çelik,иванова,παππά,حداد,כהן,शर्मा,王,김,dvořák,山田,álvarez,van der berg,garcía márquez,'
            'smith,weiß,işık,da silva,okonkwo,wolfeschlegelsteinhausenbergerdorff-featherstonehaugh}'::text[])[n % 23 + 1]
$$;

-- The users with the numbers from `low` to `high`, and what each of them has.
CREATE FUNCTION pg_temp.add_aged_users(
    slug text, low integer, high integer, client text, client_key uuid, hash text, moment timestamptz
) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    agent text := 'Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0';
BEGIN
    CREATE TEMPORARY TABLE aged AS
    SELECT n, pg_temp.aged_id('user', n) AS id, pg_temp.aged_id('organization', pg_temp.aged_organization(n)) AS organization,
        'aged' || lpad(n::text, 7, '0') || '@' || CASE WHEN n % 2 = 1 THEN 'large' ELSE 'c' || (n + 9) / 10 END
            || '.example' AS email,
        moment - make_interval(hours => 2400 + pg_temp.aged_pick('joined', n, 20000)) AS joined,
        moment - make_interval(mins => 60 + pg_temp.aged_pick('seen', n, 5000)) AS seen,
        '198.51.100.' || n % 250 + 1 AS ip, n % 50 <> 48 AS is_active
    FROM generate_series(low, high) n;

    INSERT INTO users (tenant, id, email, email_key, password_hash, given_name, given_key, family_name, family_key, locale,
        custom, status, email_verified, created_at, updated_at, last_login_at)
    SELECT slug, id, email, email, hash, given_name, given_key, family_name, family_key,
        ('{en,de,es,fr,ja}'::text[])[n % 5 + 1],
        jsonb_build_object('employee', 'E' || n, 'floor', n % 12,
            'department', ('{Finance,Sales,Research,Support}'::text[])[pg_temp.aged_pick('department', n, 4) + 1]),
        CASE WHEN is_active THEN 'active' ELSE 'disabled' END, n % 20 <> 18, joined, joined, seen
    FROM aged, pg_temp.aged_names(n);

    -- Groups are filled one after the other, so the rows of a user lie on different pages.
    INSERT INTO user_roles (tenant, user_id, role, granted_at, expires_at)
    SELECT slug, id, role, joined, CASE WHEN role LIKE 'project%' AND n % 10 = 0 THEN moment + interval '200 days' END
    FROM aged, unnest(ARRAY[CASE WHEN n % 4 IN (1, 2) THEN 'half' END, 'team' || pg_temp.aged_pick('team', n, 50),
        'project' || pg_temp.aged_pick('project', n, 100)]) role
    WHERE role IS NOT NULL ORDER BY role, n;

    INSERT INTO organizations (tenant, id, slug, name, name_key, is_active, custom, created_at, updated_at)
    SELECT slug, pg_temp.aged_id('organization', o), label, initcap(label), label, true,
        CASE WHEN o = 0 THEN (SELECT jsonb_build_object('sites', jsonb_agg(jsonb_build_object('id', i, 'name', 'Branch ' || i)))
            FROM generate_series(1, 300) i) ELSE jsonb_build_object('billing', 'cus_' || o) END,
        moment - interval '1000 days', moment - interval '1000 days'
    FROM (SELECT DISTINCT pg_temp.aged_organization(n) AS o FROM aged ORDER BY 1) numbers,
        LATERAL (SELECT CASE WHEN o = 0 THEN 'large' ELSE 'small-' || o END AS label) labels
    ON CONFLICT DO NOTHING;

    INSERT INTO organization_members (tenant, organization_id, user_id, roles, created_at)
    SELECT slug, organization, id, ARRAY[CASE WHEN n = 1 OR n % 10 = 2 THEN 'owner' ELSE 'member' END], joined FROM aged;

    INSERT INTO identities (tenant, issuer, subject, user_id, linked_at, provider, last_used_at)
    SELECT slug, 'https://idp.example', 'aged-' || n, id, joined, 'corp', seen FROM aged WHERE n % 3 = 1;

    INSERT INTO consents (tenant, user_id, client_uuid, client_id, scopes, granted_at, updated_at)
    SELECT slug, id, client_key, client, '{email,offline_access,openid,profile}', joined, joined FROM aged;

    INSERT INTO browser_sessions (tenant, id, token_hash, user_id, client_uuid, client_id, amr, auth_time, created_at,
        expires_at, last_used_at, user_agent, ip)
    SELECT slug, pg_temp.aged_id('browser', n), sha256(('aged browser ' || n)::bytea), id, client_key, client, '{pwd}', seen,
        seen, seen + interval '7 days', seen, agent, ip
    FROM aged WHERE is_active AND n % 4 < 2;

    INSERT INTO token_families (tenant, id, user_id, client_uuid, client_id, amr, auth_time, created_at, expires_at,
        grant_type, user_agent, ip, organization)
    SELECT slug, pg_temp.aged_id('family', n), id, client_key, client, '{pwd}', seen, seen, seen + interval '7 days',
        'authorization_code', agent, ip, organization
    FROM aged WHERE is_active;

    INSERT INTO refresh_tokens (tenant, id, family_id, token_hash, scope, created_at, expires_at)
    SELECT slug, pg_temp.aged_id('token', n), pg_temp.aged_id('family', n), sha256(('aged token ' || n)::bytea),
        '{email,offline_access,openid,profile}', seen, seen + interval '7 days'
    FROM aged WHERE is_active;

    INSERT INTO audit_events (tenant, at, id, action, outcome, actor, target, client_id, request_id, ip, user_agent)
    SELECT slug, seen, pg_temp.aged_id('login', n), 'user.login', 'ok', slug || '/' || id, id::text, client,
        'aged-login-' || n, ip, agent
    FROM aged ORDER BY seen;

    DROP TABLE aged;
END $$;

-- These users get 90 days of audit, and a session that has refreshed every 15 minutes for 30 days.
CREATE FUNCTION pg_temp.add_aged_history(
    slug text, low integer, high integer, client text, client_key uuid, moment timestamptz
) RETURNS void LANGUAGE sql AS $$
    INSERT INTO audit_events (tenant, at, id, action, outcome, reason, actor, target, client_id, request_id, ip, user_agent)
    SELECT slug, moment - make_interval(secs => step * 2610 + n), pg_temp.aged_id('audit', n * 10000 + step),
        CASE step % 33 WHEN 0 THEN 'user.login' WHEN 1 THEN 'client.authorize' WHEN 2 THEN 'code.redeem' ELSE 'token.refresh' END,
        CASE WHEN step % 330 = 0 THEN 'refused' ELSE 'ok' END, CASE WHEN step % 330 = 0 THEN 'invalid_credentials' END,
        slug || '/' || id, CASE WHEN step % 33 = 0 THEN id ELSE pg_temp.aged_id('long family', n) END::text, client,
        'aged-' || n || '-' || step, '198.51.100.' || n % 250 + 1, 'aged/1.0'
    FROM generate_series(90 * 33, 1, -1) step,
        (SELECT n, pg_temp.aged_id('user', n) AS id FROM generate_series(low, high) n OFFSET 0) veteran
    ORDER BY step DESC, n DESC;

    INSERT INTO token_families (tenant, id, user_id, client_uuid, client_id, amr, auth_time, created_at, expires_at,
        grant_type, user_agent, organization)
    SELECT slug, pg_temp.aged_id('long family', n), u.id, client_key, client, '{pwd}', moment - interval '720 hours',
        moment - interval '720 hours', moment + interval '7 days', 'authorization_code', 'aged/1.0',
        pg_temp.aged_id('organization', pg_temp.aged_organization(n))
    FROM generate_series(low, high) n,
        LATERAL (SELECT id FROM users WHERE tenant = slug AND id = pg_temp.aged_id('user', n) AND status = 'active') u;

    -- Step 1 is the current token.
    INSERT INTO refresh_tokens (tenant, id, family_id, token_hash, scope, created_at, expires_at, used_at, replaced_by)
    SELECT slug, pg_temp.aged_id('long token', n * 10000 + step), f.id, sha256(('aged long token ' || n * 10000 + step)::bytea),
        '{email,offline_access,openid,profile}', moment - step * interval '15 minutes', f.expires_at,
        CASE WHEN step > 1 THEN moment - (step - 1) * interval '15 minutes' END,
        CASE WHEN step > 1 THEN pg_temp.aged_id('long token', n * 10000 + step - 1) END
    FROM generate_series(30 * 96, 1, -1) step, (SELECT n, id, expires_at FROM generate_series(low, high) n
        JOIN token_families ON tenant = slug AND id = pg_temp.aged_id('long family', n) OFFSET 0) f
    ORDER BY step DESC, n;
$$;

CREATE FUNCTION pg_temp.age_tenant(
    tenant text, users integer, client_id text, client_uuid uuid, password_hash text DEFAULT NULL,
    moment timestamptz DEFAULT date_trunc('second', now())
) RETURNS void LANGUAGE plpgsql
-- Skips triggers and the checks of foreign keys. These rows are the past, so they cause no events.
SET session_replication_role = replica
SET work_mem = '64MB'
SET jit = off
AS $$
DECLARE
    veterans integer := least(300, greatest(1, users / 200));
BEGIN
    PERFORM pg_temp.add_aged_users(tenant, 1, users / 2, client_id, client_uuid, password_hash, moment);
    PERFORM pg_temp.add_aged_history(tenant, 1, (veterans + 1) / 2, client_id, client_uuid, moment);
    -- The statistics know half of the rows, and empty queues. They stay so until autovacuum comes.
    ANALYZE;
    PERFORM pg_temp.add_aged_users(tenant, users / 2 + 1, users, client_id, client_uuid, password_hash, moment);
    PERFORM pg_temp.add_aged_history(tenant, (veterans + 1) / 2 + 1, veterans, client_id, client_uuid, moment);
END $$;
