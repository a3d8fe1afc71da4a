-- True if no stranger can have made the account. Such an account keeps its second factors when its mailbox is shown.
ALTER TABLE users ADD COLUMN owner_is_known boolean;
-- Whether an administrator has disabled the account, and when that was recorded. A SCIM source's block is in `scim_users`.
ALTER TABLE users ADD COLUMN admin_block boolean;
ALTER TABLE users ADD COLUMN admin_block_at timestamptz;
-- The id that a SAML provider sends beside a NameID, which can pass to another user.
ALTER TABLE identities ADD COLUMN permanent_id text;
