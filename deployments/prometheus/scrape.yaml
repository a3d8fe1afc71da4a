# The jobs that alerts.yaml expects, for `scrape_config_files` of Prometheus. Change: the machines, and the path of the CA.
# Keep the names of the jobs. Without Patroni, remove the last two.
scrape_configs:
  - job_name: hellojohn
    static_configs:
      - targets: [node1.example.net:9100, node2.example.net:9100, node3.example.net:9100]

  - job_name: hellojohn-patroni
    scheme: https
    # The CA of PostgreSQL: secrets/database/ca.pem of the playbook. Its certificates name IP addresses.
    tls_config: { ca_file: /etc/prometheus/hellojohn-database-ca.pem }
    static_configs:
      - targets: [192.0.2.1:8008, 192.0.2.2:8008, 192.0.2.3:8008]
        labels: { site: first_site }
      # A second site needs a label of its own, in both jobs.
      # - targets: [198.51.100.1:8008]
      #   labels: { site: second_site }

  - job_name: hellojohn-etcd
    static_configs:
      - targets: [192.0.2.1:2381, 192.0.2.2:2381, 192.0.2.3:2381]
        labels: { site: first_site }
      # - targets: [198.51.100.1:2381]
      #   labels: { site: second_site }
