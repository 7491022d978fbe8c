apiVersion: v2
name: rast
description: A replicated key-value store for configuration, locks and leader election
type: application
# Both are the version of rast.
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.27.0-0"
