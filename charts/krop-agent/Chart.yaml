apiVersion: v2
name: krop-agent
description: Makes an ordinary cluster a consumer of krop's APIs
type: application
# Both are replaced by the version of a release. The image's tag is appVersion unless image.tag says otherwise.
version: 0.1.0
appVersion: v0.1.0
kubeVersion: ">=1.30.0-0"
home: https://go.opendefense.cloud/krop
annotations:
  artifacthub.io/license: Apache-2.0
