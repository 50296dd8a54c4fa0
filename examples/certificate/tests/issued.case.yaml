blueprint: ../blueprint.yaml
instance: ../shop.yaml
schemas: [kinds.yaml]
statuses:
  cert: {notAfter: "2030-01-01T00:00:00Z"}
objects:
  issued:
    data: {tls.crt: Y3J0, tls.key: a2V5}
expect:
  children:
    cert:
      spec: {dnsNames: [shop.example.org]}
    tls:
      data: {tls.crt: Y3J0, tls.key: a2V5}
  status: {notAfter: "2030-01-01T00:00:00Z", secretName: shop-tls}
