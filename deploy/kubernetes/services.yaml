# Generated from deploy/helm/holdfast by `node scripts/kubernetes/manifests/main.ts`.
# Headless: `holdfast` resolves to all nodes, and `holdfast-0.holdfast` to one.
apiVersion: v1
kind: Service
metadata:
  name: holdfast
  labels:
    app: holdfast
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: "holdfast"
spec:
  clusterIP: None
  # Nodes must find each other to elect a leader, and no node is ready without a leader.
  publishNotReadyAddresses: true
  selector: { app: holdfast }
  # A port named `http` also serves TLS, which a service mesh would reject unless it treats the port as TCP.
  ports:
    - { name: rpc, port: 7081, appProtocol: tcp }
    - { name: http, port: 8081, appProtocol: tcp }
    - { name: raft, port: 9081, appProtocol: tcp }
---
# One address that balances across the ready nodes.
apiVersion: v1
kind: Service
metadata:
  name: holdfast-http
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: "holdfast"
spec:
  selector: { app: holdfast }
  ports:
    - { name: http, port: 8081, targetPort: http, appProtocol: tcp }
