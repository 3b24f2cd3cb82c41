#!/bin/sh
# Replaces the outdated pods of deploy/kubernetes.yaml, one at a time. Usage: sh kubernetes-update.sh NAMESPACE
# It evicts pods instead of deleting them. The API server refuses an eviction that would leave two pods unready.
# It waits for as long as that takes, and can be interrupted and run again.
set -eu
namespace=${1:?usage: sh kubernetes-update.sh NAMESPACE}

get() { kubectl --namespace "$namespace" get "$@"; }

evict() {
  printf '{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"%s"}}' "$1" |
    kubectl create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" --filename - >/dev/null
}

while true; do
  state=$(get statefulset quorate --output \
    'jsonpath={.metadata.generation},{.status.observedGeneration},{.status.updateRevision},{.spec.replicas},{.status.updatedReplicas},{.status.readyReplicas}')
  IFS=, read -r generation observed revision replicas updated ready <<END
$state
END
  # The revision is that of the previous template until the controller has seen the change.
  if [ "$generation" = "$observed" ]; then
    if [ "$updated" = "$replicas" ] && [ "$ready" = "$replicas" ]; then break; fi
    outdated=$(get pods --selector "app=quorate,statefulset.kubernetes.io/pod-name,controller-revision-hash!=$revision" \
      --output 'jsonpath={.items[*].metadata.name}')
    for pod in $outdated; do
      if evict "$pod"; then echo "evicted $pod"; fi
    done
  fi
  sleep 5
done
echo "all $replicas pods are up to date and ready"
