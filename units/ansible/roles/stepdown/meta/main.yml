---
galaxy_info:
  author: Stepdown maintainers
  description: Protects the stops of Apache Kafka, and restarts, reboots or shuts down its hosts
  license: Apache-2.0
  min_ansible_version: "2.14"
  standalone: true
  platforms:
    - name: GenericLinux
      versions: [all]
