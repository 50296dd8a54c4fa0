apiVersion: v1
kind: Secret
metadata:
  name: shop-keys
stringData:
  PAYMENT_KEY: example
---
apiVersion: platform.example.org/v1alpha1
kind: WebService
metadata:
  name: shop
spec:
  image: example.org/shop:1
  config: {GREETING: hello}
  secretName: shop-keys
  database: {enabled: true}
  cache: {enabled: true}
  nightly: "0 3 * * *"
