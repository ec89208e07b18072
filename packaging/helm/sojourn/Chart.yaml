apiVersion: v2
name: sojourn
description: Customer journey orchestration, as a replicated cluster with TLS and a login
type: application
version: 0.6.0
appVersion: 0.6.0
