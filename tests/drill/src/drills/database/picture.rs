//! Draws the requests over time as an SVG, with a row for each fault.

use super::figures::FaultFigures;
use super::record::{FaultRecord, TimedRequest};

const WIDTH: f64 = 880.0;
const MARGIN: f64 = 24.0;
const HEADER_HEIGHT: f64 = 126.0;
const ROW_HEIGHT: f64 = 54.0;
const PLOT_LEFT: f64 = 232.0;
const PLOT_WIDTH: f64 = 336.0;
/// The height of the longest wait.
const PLOT_HEIGHT: f64 = 44.0;
const BAR_PITCH: f64 = 4.0;
/// The right edges of the columns of figures, and the two lines of their headings.
const COLUMNS: [(f64, &str, &str); 5] = [
    (624.0, "longest", "wait"),
    (680.0, "given", "up"),
    (744.0, "failed", "requests"),
    (802.0, "logged", "out"),
    (856.0, "writes", "lost"),
];

/// The picture has its own background, so it is legible even if the page's theme differs from the browser's.
const STYLE: &str = "\
    text{font:13px system-ui,Helvetica,Arial,sans-serif;fill:#1f2328}\
    .title{font-size:19px;font-weight:600}.note{font-size:12px;fill:#59636e}.good,.bad{font-weight:600}\
    .end{text-anchor:end}.middle{text-anchor:middle}.card{fill:#fff}.card,.rule{stroke:#d1d9e0}\
    .outage{fill:#e3a008;opacity:.2}.served{fill:#2f81f7}.good{fill:#1a7f37}.bad{fill:#d1242f}\
    @media(prefers-color-scheme:dark){text{fill:#f0f6fc}.note{fill:#9198a1}.card{fill:#0d1117}\
    .card,.rule{stroke:#3d444d}.good{fill:#3fb950}.bad{fill:#ff6a62}}";

type JudgedRun = (FaultRecord, FaultFigures);

/// What all rows share, in seconds.
#[derive(Debug)]
struct PlotScale {
    first: f64,
    last: f64,
    longest_wait: f64,
}

impl PlotScale {
    fn of(runs: &[&JudgedRun]) -> Self {
        let times = runs
            .iter()
            .flat_map(|(record, _)| record.requests.iter().map(|request| record.seconds_at(request.sent)));
        Self {
            first: times.clone().fold(0.0, f64::min),
            last: times.fold(1.0, f64::max),
            longest_wait: runs.iter().map(|(_, figures)| figures.longest_wait_seconds).fold(1.0, f64::max),
        }
    }

    fn x(&self, seconds: f64) -> f64 {
        (PLOT_LEFT + PLOT_WIDTH * (seconds - self.first) / (self.last - self.first)).round()
    }
}

/// The runs of one fault must follow each other.
pub(super) fn draw(runs: &[JudgedRun], rate: u16) -> String {
    let rows: Vec<&[JudgedRun]> = runs.chunk_by(|(one, _), (other, _)| one.fault == other.fault).collect();
    let worst: Vec<&JudgedRun> = rows.iter().filter_map(|row| find_worst(row)).collect();
    let scale = PlotScale::of(&worst);
    let requests = sum(runs, |figures| figures.requests);
    let unserved = sum(runs, |figures| figures.given_up + figures.refused + figures.failed);
    let title = format!(
        "Faults of PostgreSQL: {} of {} requests served",
        with_commas(requests - unserved),
        with_commas(requests)
    );
    let mut body = draw_header(&title, rate, rows.first().map_or(0, |row| row.len()));
    let mut bottom = HEADER_HEIGHT;
    for (row, (record, _)) in rows.iter().zip(worst) {
        bottom += ROW_HEIGHT;
        body += &format!(
            "<g transform=\"translate(0 {bottom})\">{}{}</g>\n",
            draw_requests(record, &scale),
            draw_figures(row)
        );
    }
    for seconds in (0..).step_by(10).map(f64::from).take_while(|seconds| *seconds <= scale.last) {
        let label = if seconds > 0.0 { format!("{seconds} s") } else { "fault".to_owned() };
        body += &path("rule", &format!("M{} {bottom}v6", scale.x(seconds)));
        body += &text("note middle", scale.x(seconds), bottom + 20.0, &label);
    }
    let height = bottom + 36.0;
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{WIDTH}\" height=\"{height}\" viewBox=\"0 0 {WIDTH} {height}\" role=\"img\">\n\
         <title>{title}</title>\n<style>{STYLE}</style>\n\
         <rect class=\"card\" x=\".5\" y=\".5\" width=\"{}\" height=\"{}\" rx=\"8\"/>\n{body}\n</svg>\n",
        WIDTH - 1.0,
        height - 1.0
    )
}

fn find_worst(runs: &[JudgedRun]) -> Option<&JudgedRun> {
    runs.iter().max_by_key(|(record, figures)| {
        (figures.failed, record.requests.iter().map(TimedRequest::wait).max())
    })
}

fn draw_header(title: &str, rate: u16, rounds: usize) -> String {
    let mut method = format!("{rate} users a second arrive through HAProxy.");
    if rounds > 1 {
        method += &format!(" Each row draws the worst of {rounds} runs, and its figures cover all of them.");
    }
    let mut svg = text("title", MARGIN, 40.0, title) + &text("note", MARGIN, 62.0, &method);
    let y = HEADER_HEIGHT - 12.0;
    for (class, x, label) in [
        ("served", MARGIN, "wait of the requests sent then"),
        ("outage", PLOT_LEFT + 16.0, "PostgreSQL takes no writes"),
        ("bad", PLOT_LEFT + 220.0, "a request failed"),
    ] {
        svg += &(path(class, &bar(x, y + 1.0, 11.0, 11.0)) + &text("note", x + 17.0, y, label));
    }
    for (x, upper, lower) in COLUMNS {
        svg += &(text("note end", x, y - 15.0, upper) + &text("note end", x, y, lower));
    }
    svg + &rule(HEADER_HEIGHT) + "\n"
}

/// A bar has the longest wait of the requests that were sent in its time. One failure makes it red.
fn draw_requests(record: &FaultRecord, scale: &PlotScale) -> String {
    let x = |at| scale.x(record.seconds_at(at));
    let bar_x = |request: &TimedRequest| (x(request.sent) / BAR_PITCH).floor() * BAR_PITCH;
    let (mut served, mut failed) = (String::new(), String::new());
    for requests in record.requests.chunk_by(|one, other| bar_x(one) == bar_x(other)) {
        let wait = requests.iter().map(TimedRequest::wait).max().unwrap_or_default();
        let height = (PLOT_HEIGHT * wait.as_secs_f64() / scale.longest_wait).round();
        let has_failure = requests.iter().any(|request| record.has_failed(request));
        let (bars, least) = if has_failure { (&mut failed, 6.0) } else { (&mut served, 2.0) };
        *bars += &bar(bar_x(&requests[0]), 0.0, BAR_PITCH - 1.0, height.max(least));
    }
    let outage = record.outage();
    [
        text("name", MARGIN, -22.0, record.fault.title()),
        path("outage", &bar(x(outage.start), 0.0, x(outage.end) - x(outage.start), PLOT_HEIGHT + 2.0)),
        rule(0.0),
        path("served", &served),
        path("bad", &failed),
    ]
    .concat()
}

fn draw_figures(runs: &[JudgedRun]) -> String {
    let wait = runs.iter().map(|(_, figures)| figures.longest_wait_seconds).fold(0.0, f64::max);
    let count = |figure| match sum(runs, figure) {
        0 => ("good end", "0".to_owned()),
        count => ("bad end", with_commas(count)),
    };
    let cells = [
        ("end", format!("{wait:.1} s")),
        ("end", with_commas(sum(runs, |figures| figures.given_up))),
        count(|figures| figures.failed),
        count(|figures| figures.logged_out),
        count(|figures| figures.lost_writes),
    ];
    cells.iter().zip(COLUMNS).map(|((class, cell), (x, ..))| text(class, x, -22.0, cell)).collect()
}

fn sum(runs: &[JudgedRun], figure: fn(&FaultFigures) -> usize) -> usize {
    runs.iter().map(|(_, figures)| figure(figures)).sum()
}

fn with_commas(number: usize) -> String {
    if number < 1000 {
        number.to_string()
    } else {
        format!("{},{:03}", with_commas(number / 1000), number % 1000)
    }
}

fn bar(left: f64, bottom: f64, width: f64, height: f64) -> String {
    format!("M{left} {bottom}v-{height}h{width}V{bottom}")
}

fn rule(y: f64) -> String {
    path("rule", &format!("M{MARGIN} {}H{}", y + 0.5, WIDTH - MARGIN))
}

fn path(class: &str, data: &str) -> String {
    format!("<path class=\"{class}\" d=\"{data}\"/>")
}

fn text(class: &str, x: f64, y: f64, content: &str) -> String {
    format!("<text class=\"{class}\" x=\"{x}\" y=\"{y}\">{content}</text>")
}
