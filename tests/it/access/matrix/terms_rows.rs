//! Terms that a user has not accepted stop every login, and nothing that an earlier login has given.

use std::time::Duration;

use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_service::access::AccessPoint;

use super::{Matrix, Reason, driven_points};

const LOGINS: [AccessPoint; 2] = [AccessPoint::TokenLogin, AccessPoint::BrowserLogin];

impl Matrix {
    pub(super) async fn wrong_terms_cells(&self, methods: &[FirstFactor]) -> Vec<String> {
        let (world, mut wrong) = (&self.mailing.world, Vec::new());
        for method in methods {
            let held = Box::pin(self.credentials(method)).await;
            let key = Box::pin(self.api_key(&held.browser)).await;
            world.set_terms(Some("1")).await;
            wrong.extend(Box::pin(self.wrong_key_cells(method, Reason::None, &key)).await);
            // Logins last, because the clock then passes the pause between two mailed codes.
            let mut points = driven_points();
            points.sort_by_key(|point| LOGINS.iter().position(|login| login == point));
            for point in points {
                if point == AccessPoint::BrowserLogin {
                    world.clock.advance(Duration::from_secs(61));
                }
                let is_login = LOGINS.contains(&point);
                if Box::pin(self.accepts(method, point, &held)).await == Some(is_login)
                    || Box::pin(self.accepts_password_grant(method, point)).await == Some(true)
                {
                    wrong.push(format!("{method:?} at {point:?} with open terms: accepted is {is_login}"));
                }
            }
            world.set_terms(None).await;
        }
        wrong
    }
}
