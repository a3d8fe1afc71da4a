-- An action on many users. Its users and its starter are cleared when it ends, and `done` is the position in `user_ids`.
ALTER TABLE bulk_changes ADD COLUMN user_ids uuid[];
ALTER TABLE bulk_changes ADD COLUMN starter jsonb;
ALTER TABLE bulk_changes ADD COLUMN outcome jsonb;
