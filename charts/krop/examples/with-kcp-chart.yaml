# In the namespace of a kcp from kcp's own chart, which gets ../kcp-values.yaml: see docs/admin/install.md.
image:
  repository: registry.example.org/krop
kcp:
  release: kcp
