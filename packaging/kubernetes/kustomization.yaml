# A cluster of three nodes. docs/production/kubernetes-manifests.md explains the secrets that it needs.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# The host names in sojourn.toml and in the certificates include the namespace.
namespace: sojourn
resources:
  - service-account.yaml
  - services.yaml
  - statefulset.yaml
  - disruption-budget.yaml
  # With the Prometheus Operator:
  #- pod-monitor.yaml
# A change to the configuration renames the ConfigMap, which restarts the pods one at a time.
configMapGenerator:
  - name: sojourn
    files:
      - sojourn.toml
images:
  - name: sojourn
    newName: registry.example.org/sojourn
    newTag: 0.6.0
