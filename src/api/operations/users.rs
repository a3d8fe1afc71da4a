crate::operation::operations! {}
