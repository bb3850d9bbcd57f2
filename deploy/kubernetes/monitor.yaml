# Generated from deploy/helm/holdfast by `node scripts/kubernetes/manifests/main.ts`.
# Scrapes every node over TLS, with an access key that has only the permission `see`.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: holdfast
  labels:
    app: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/name: holdfast
spec:
  selector:
    matchLabels: { app: holdfast }
  jobLabel: app
  endpoints:
    - port: http
      interval: 15s
      scheme: https
      authorization:
        credentials: { name: holdfast-metrics, key: key }
      tlsConfig:
        # Every cluster key is valid for this name.
        serverName: holdfast
        ca:
          configMap: { name: holdfast-ca, key: ca.crt }
