//! The files of `deployments/` in Helm and Prometheus.

mod chart;
mod prometheus;
