# Values that others need, and that no example of the chart sets.
image: {repository: registry.example.org/krop}
kcp: {release: kcp}
host: {inCluster: true, functionNamespace: functions}
registryProxy: {url: "http://proxy.example.org:3128"}
