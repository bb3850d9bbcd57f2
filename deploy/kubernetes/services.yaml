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
  ports:
    - { name: rpc, port: 7081 }
    - { name: http, port: 8081 }
    - { name: raft, port: 9081 }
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
    - { name: http, port: 8081, targetPort: http }
