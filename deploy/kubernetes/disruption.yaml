# Generated from deploy/helm/holdfast by `node scripts/kubernetes/manifests/main.ts`.
# Allows machines to be drained only one at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: "holdfast"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: holdfast }
