apiVersion: v2
name: stepdown-gate
description: Rejects evictions and deletions of Apache Kafka pods until they are safe
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.28.0-0"  # a webhook's matchConditions
