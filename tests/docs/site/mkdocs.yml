# The manual as a site with search, in build/site:  mkdocs build -f tests/docs/site/mkdocs.yml
site_name: Stepdown
site_description: Make systemd and Kubernetes wait until a Kafka broker can stop safely
docs_dir: ../../../docs
site_dir: ../../../build/site
strict: true
# A page's address is then that of its source, with .html in place of .md.
use_directory_urls: false
hooks: [hooks.py]
extra_css: [manual.css]
theme:
  name: readthedocs
  custom_dir: theme
  highlightjs: false  # it would be loaded from another server
  navigation_depth: 2
markdown_extensions:
  - pymdownx.superfences  # for code blocks in numbered steps
  - toc: {permalink: "#"}
plugins:
  # Without a dot or an underscore as separators, a key or a metric is found by its whole name.
  - search: {separator: '[\s,;:()`]+'}

nav:
  - Contents: README.md
  - Start:
      - concepts.md
      - suitability.md
      - quickstart.md
      - operating/install.md
  - Protect Apache Kafka:
      - On hosts: operating/kafka.md
      - On Kubernetes: operating/kubernetes-gate.md
      - With Ansible: operating/kafka-ansible.md
      - Upgrade or reconfigure Kafka: operating/kafka-upgrades.md
      - operating/client-settings.md
  - Run the Stepdown broker:
      - On hosts: operating/production.md
      - On Kubernetes: operating/kubernetes.md
      - operating/checklist.md
      - operating/hosts-changes.md
      - operating/kubernetes-upgrades.md
      - operating/kubernetes-maintenance.md
      - operating/zookeeper.md
      - operating/security.md
      - operating/oauth.md
      - operating/quotas.md
      - operating/clients.md
      - operating/container.md
      - operating/hosts-by-hand.md
      - operating/migration.md
  - Operate:
      - operating/restart.md
      - operating/maintenance.md
      - operating/scaling.md
      - operating/apply.md
      - operating/monitoring.md
      - operating/upgrades.md
  - Runbooks:
      - Stops: operating/stop-runbooks.md
      - Faults: operating/broker-runbooks.md
      - operating/recovery.md
  - Reference:
      - reference/commands.md
      - reference/broker-keys.md
      - reference/sidecar-keys.md
      - reference/values.md
      - reference/doctor.md
      - reference/metrics.md
      - reference/log-events.md
      - reference/admin-api.md
      - reference/causes.md
      - Beside Apache Kafka: reference/kafka-sidecar.md
      - reference/gate-setups.md
      - reference/chart.md
      - reference/elections.md
      - reference/forwarding.md
      - reference/security-rules.md
      - reference/configuration.md
      - reference/limits.md
      - compatibility.md
      - SECURITY.md
      - benchmarks.md
  - Developers:
      - contributing.md
      - internals/architecture.md
      - internals/controller.md
      - internals/replication.md
      - internals/storage.md
      - internals/coordinators.md
      - internals/remedies.md
      - internals/drivers.md
