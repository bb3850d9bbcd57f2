# Generated from deploy/helm/holdfast by `node scripts/kubernetes/manifests/main.ts`.
# Allows traffic between nodes. Client pods, in any namespace, need the label `holdfast-client: "true"`.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: "holdfast"
spec:
  podSelector:
    matchLabels: { app: holdfast }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: { app: holdfast }
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels: { holdfast-client: "true" }
      ports:
        - { port: rpc }
        - { port: http }
    # Prometheus.
    - from:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: "monitoring" }
      ports:
        - { port: http }
