-- Triggers fill these columns, so that they are also right in rows that the previous release writes.
-- src/store/pg/search_words.rs explains the prefixes of the words.
ALTER TABLE users
    ADD COLUMN search_words tsvector NOT NULL DEFAULT '',
    ADD COLUMN name_order text COLLATE "C" NOT NULL DEFAULT '';
ALTER TABLE organizations
    ADD COLUMN search_words tsvector NOT NULL DEFAULT '',
    ADD COLUMN name_order text COLLATE "C" NOT NULL DEFAULT '';

CREATE FUNCTION fill_search_of_user() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    preferred text = CASE WHEN jsonb_typeof(NEW.custom -> 'preferred_username') = 'string'
        THEN left(NEW.custom ->> 'preferred_username', 255) END;
    -- Lists show a user without an email address by the name for logins.
    label text = CASE WHEN NEW.email_key LIKE '%.no-address.invalid' THEN coalesce(NEW.login_name, preferred, NEW.username, '')
        ELSE NEW.email END;
    shown text[] = searchable_words(concat_ws(' ', NEW.family_name, NEW.given_name, NEW.family_name, label));
    hidden text[] = searchable_words(concat_ws(' ', NEW.username, preferred, NEW.login_name));
BEGIN
    NEW.search_words = prefix_words(NEW.tenant || '/', shown)
        || ts_delete(prefix_words(NEW.tenant || ':', hidden), tsvector_to_array(prefix_words(NEW.tenant || ':', shown)))
        || array_to_tsvector(array_remove(ARRAY[NEW.tenant || '=' || nullif(left(fold_text(preferred), 64), '')], NULL));
    NEW.name_order = left(coalesce(nullif(fold_text(concat_ws(' ', NEW.given_name, NEW.family_name)), ''), fold_text(label)), 64);
    RETURN NEW;
END
$$;

CREATE FUNCTION fill_search_of_organization() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.search_words = prefix_words('', searchable_words(NEW.name || ' ' || NEW.slug));
    NEW.name_order = left(fold_text(NEW.name), 64);
    RETURN NEW;
END
$$;

-- A login with a password sets none of these columns.
CREATE TRIGGER fill_search BEFORE INSERT
    OR UPDATE OF email, email_key, given_name, family_name, username, login_name, custom, search_words ON users
    FOR EACH ROW EXECUTE FUNCTION fill_search_of_user();
CREATE TRIGGER fill_search BEFORE INSERT OR UPDATE OF name, slug, search_words ON organizations
    FOR EACH ROW EXECUTE FUNCTION fill_search_of_organization();
