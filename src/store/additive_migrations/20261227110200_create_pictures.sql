-- Uploaded pictures. One without a user is a logo of the tenant. One without content is in the bucket.
CREATE TABLE pictures (
    id         uuid        PRIMARY KEY,
    tenant     text        NOT NULL,
    user_id    uuid,
    media_type text        NOT NULL CHECK (media_type IN ('image/jpeg', 'image/png')),
    content    bytea,
    created_at timestamptz NOT NULL,
    UNIQUE (tenant, user_id),
    FOREIGN KEY (tenant, user_id) REFERENCES users (tenant, id) ON DELETE CASCADE
);

-- Every object that may be in the bucket. The row outlives its picture, whatever deletes that, until a job has deleted the object.
CREATE TABLE picture_objects (
    id         uuid        PRIMARY KEY,
    tenant     text        NOT NULL,
    picture    uuid        UNIQUE REFERENCES pictures (id) ON DELETE SET NULL,
    keep_until timestamptz NOT NULL
);
CREATE INDEX picture_objects_unused ON picture_objects (keep_until) WHERE picture IS NULL;
