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
  # For clusters with the Prometheus Operator.
  # - monitor.yaml
configMapGenerator:
  - name: holdfast
    files: [node.sh]
# The location in your registry of the image that `docker build` produced.
images:
  - name: holdfast
    newTag: latest
