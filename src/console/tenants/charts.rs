//! The geometry of the overview's charts. Lengths are percentages, so that a chart fits any width.

use hellojohn_domain::users::stats::DayStats;
use hellojohn_texts::Language;
use serde::Serialize;

/// A column for each day, with the refusals on top of the logins.
#[derive(Debug, Serialize)]
pub(super) struct DayChart {
    logins: i64,
    refusals: i64,
    /// The values of the grid lines, the highest first.
    scale: [i64; 3],
    columns: Vec<DayColumn>,
}

#[derive(Debug, Serialize)]
struct DayColumn {
    left: f64,
    bar: ChartBar,
}

/// A bar with a part for logins and a part for refusals.
#[derive(Debug, Serialize)]
pub(super) struct ChartBar {
    label: String,
    logins: i64,
    refusals: i64,
    login_length: f64,
    refusal_length: f64,
}

impl ChartBar {
    /// A bar on a scale that ends at `top`.
    pub(crate) fn new(label: String, logins: i64, refusals: i64, top: i64) -> Self {
        // A single event stays visible beside a million.
        let length = |count: i64| if count == 0 { 0.0 } else { percent(count, top).max(0.5) };
        Self { label, logins, refusals, login_length: length(logins), refusal_length: length(refusals) }
    }
}

impl DayChart {
    pub(crate) fn of(days: &[DayStats], language: Language) -> Self {
        let peak = days.iter().map(|day| day.counts.logins + day.counts.refusals).max();
        let top = top_of_scale(peak.unwrap_or(0));
        let column = |(place, day): (i64, &DayStats)| DayColumn {
            left: percent(place, i64::try_from(days.len()).unwrap_or(i64::MAX)),
            bar: ChartBar::new(
                hellojohn_texts::day(language, day.start),
                day.counts.logins,
                day.counts.refusals,
                top,
            ),
        };
        Self {
            logins: days.iter().map(|day| day.counts.logins).sum(),
            refusals: days.iter().map(|day| day.counts.refusals).sum(),
            scale: [top, top / 2, 0],
            columns: (0..).zip(days).map(column).collect(),
        }
    }
}

/// With two decimal places.
fn percent(part: i64, whole: i64) -> f64 {
    (part as f64 / whole.max(1) as f64 * 10_000.0).round() / 100.0
}

/// A round, even number that is at least `peak`.
fn top_of_scale(peak: i64) -> i64 {
    let unit = 10_i64.pow(peak.max(1).ilog10());
    (2..=10).map(|factor| factor * unit).find(|top| *top >= peak && top % 2 == 0).unwrap_or(peak)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_on_a_scale_are_easy_to_read() {
        assert_eq!([0, 3, 9, 21, 300, 333_334].map(top_of_scale), [2, 4, 10, 30, 300, 400_000]);
    }
}
