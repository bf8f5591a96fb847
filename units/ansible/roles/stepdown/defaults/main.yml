---
# A .deb or an RPM on the control node. Empty: Stepdown is installed already.
stepdown_package: ""
# Kafka's unit. Empty: the host's only one.
stepdown_unit: ""
# More arguments for `stepdown protect`.
stepdown_protect_arguments: []
# The limit of each wait: until a stop is safe, until it has completed, and until the node is back.
stepdown_deadline_seconds: 600
