image: {repository: registry.example.org/krop}
replicas: 1
serviceMonitor: {enabled: true}
