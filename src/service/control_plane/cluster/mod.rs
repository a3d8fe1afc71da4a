pub(super) mod archive;
pub(super) mod format;
pub(super) mod members;
