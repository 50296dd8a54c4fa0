externalHostname: kcp.test
kcp: {extraFlags: [], extraVolumes: [], extraVolumeMounts: []}
kcpFrontProxy: {additionalPathMappings: []}
