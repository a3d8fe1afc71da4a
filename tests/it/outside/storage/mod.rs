//! MinIO as the bucket of pictures, and PgBouncer before PostgreSQL.

mod pictures;
mod poolers;
