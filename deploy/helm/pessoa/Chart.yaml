apiVersion: v2
name: pessoa
description: A Pessoa cluster that upgrades and resizes without downtime
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.28.0-0"
