apiVersion: v2
name: stepdown
description: Kafka-compatible brokers that transfer their leadership before a pod stops
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.29.0-0"  # native sidecars
