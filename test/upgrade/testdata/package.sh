#!/usr/bin/env bash
# Prints a Package from the test bed's registry.
# usage: package.sh NAME VERSION
cat <<END
apiVersion: krop.opendefense.cloud/v1alpha1
kind: Package
metadata: {name: $1}
spec:
  source: $REGISTRY/$1
  version: "$2"
  pullSecretRef: {namespace: default, name: registry}
  ca: |
$(sed 's/^/    /' "$SSL_CERT_FILE")
END
