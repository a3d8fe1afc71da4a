-- With a pending list, each search would read that list, and some login would have to merge it.
CREATE INDEX CONCURRENTLY users_by_words ON users USING gin (search_words) WITH (fastupdate = off);
