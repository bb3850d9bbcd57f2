# Three nodes: kubectl apply -k deploy/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: holdfast
resources:
  - namespace.yaml
  - services.yaml
  - statefulset.yaml
  - disruption.yaml
  - network.yaml
  # Logs the command that creates the cluster, and records that the cluster exists.
  - init.yaml
  # For clusters with the Prometheus Operator.
  # - monitor.yaml
patches:
  # The image of a Job cannot be changed, so the finished Job must be gone before the next release is applied.
  - target: { kind: Job, name: holdfast-init-.* }
    patch: '[{ "op": "add", "path": "/spec/ttlSecondsAfterFinished", "value": 60 }]'
configMapGenerator:
  - name: holdfast
    files: [node.sh]
# The location in your registry of the image that `docker build` produced.
images:
  - name: holdfast
    newTag: latest
