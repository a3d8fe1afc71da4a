# The job that alerts.yaml expects, for `scrape_config_files` of Prometheus. Change: the nodes.
scrape_configs:
  - job_name: hellojohn
    static_configs:
      - targets: [node1.example.net:9100, node2.example.net:9100, node3.example.net:9100]
