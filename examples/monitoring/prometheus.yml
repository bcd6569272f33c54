# Scrapes a Mosaic process on this machine. List the "http.listen" address of each process.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: mosaic
    static_configs:
      - targets: ["127.0.0.1:5557"]
