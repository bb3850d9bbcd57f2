apiVersion: v2
name: holdfast
description: A distributed lock service with Raft replication, fencing tokens and fair queues
type: application
version: 0.10.0
appVersion: 0.10.0
# The StatefulSet's persistentVolumeClaimRetentionPolicy and the CronJob's timeZone need 1.27.
kubeVersion: ">=1.27.0-0"
