---
# Directories on the control node: that of `stepdown credentials`, and one with one version of both .deb files.
# The first is `credentials` beside an inventory file, or `.credentials` in an inventory directory.
stepdown_credentials: "{{ stepdown_default_credentials }}"
stepdown_packages: "{{ inventory_dir }}/packages"
# Further or different keys of stepdown-broker.yaml(5), stepdown-sidecar.yaml(5) and zoo.cfg.
stepdown_settings: {}
stepdown_sidecar_settings: {}
stepdown_zookeeper_settings: {}
# A file for `stepdown apply` on the control node, which must reach the brokers' port 9092, and the topics whose new
# settings may delete records.
stepdown_apply: ""
stepdown_allow_deletion: []
# The limit of each wait.
stepdown_deadline_seconds: 600
