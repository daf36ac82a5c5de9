# An example of how Prometheus scrapes a cluster: here the three nodes of `coterie up`. docs/reference/metrics.md explains it.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

# One job for each cluster, with "coterie" in its name: the alerts and the dashboard tell clusters apart by their job.
scrape_configs:
  - job_name: coterie
    static_configs:
      - targets: ["127.0.0.1:7479", "127.0.0.1:7480", "127.0.0.1:7481"]
    # For nodes with TLS:
    #scheme: https
    #tls_config:
    #  ca_file: ca.crt
    # For nodes with a password or users:
    #basic_auth:
    #  username: prometheus
    #  password_file: password
