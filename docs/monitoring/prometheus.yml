# How Prometheus finds the members of a cluster. They need `flotilla serve --http-token FILE`, or serve_http().
global:
  scrape_interval: 10s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: flotilla
    # flotilla token create prometheus --monitor >orders.token
    authorization: {credentials_file: orders.token}
    # With certificates (Options::certificate_file):
    # scheme: https
    static_configs:
      - targets: ['10.0.0.1:7481', '10.0.0.2:7481', '10.0.0.3:7481']
