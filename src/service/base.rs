//! What nearly every service needs.

use std::sync::Arc;

use hellojohn_cluster::ControlPlane;
use hellojohn_domain::runtime::clock::Clock;
use hellojohn_domain::runtime::rng::Rng;

use crate::access::AccessPolicy;
use crate::user_store::UserStores;

/// The parts that the services share. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ServiceBase {
    /// Tenants and clients.
    pub plane: ControlPlane,
    /// The user databases.
    pub stores: UserStores,
    /// Decides who gets in.
    pub access: AccessPolicy,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
}

/// Lets a struct with a field `base` use the fields of [`ServiceBase`] as its own.
macro_rules! deref_to_base {
    ($parts:ty) => {
        impl std::ops::Deref for $parts {
            type Target = $crate::ServiceBase;

            fn deref(&self) -> &Self::Target {
                &self.base
            }
        }
    };
}
pub(crate) use deref_to_base;
