# Values for kcp's own chart, beside kcp-values.yaml. They give the front-proxy the route that krop's watchRedirect=same-origin needs.
# Helm replaces lists. If your values set this one, add the entry to yours. A running front-proxy needs a restart.
kcpFrontProxy:
  additionalPathMappings:
    - path: /services/krop/
      backend: https://krop.kcp.svc:7443
      backend_server_ca: /etc/kcp/tls/ca/tls.crt
      proxy_client_cert: /etc/kcp-front-proxy/requestheader-client/tls.crt
      proxy_client_key: /etc/kcp-front-proxy/requestheader-client/tls.key
