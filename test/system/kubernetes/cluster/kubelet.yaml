apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
containerRuntimeEndpoint: unix:///run/cluster/containerd.sock
clusterDNS: [10.244.0.1]
clusterDomain: cluster.local
resolvConf: /run/cluster/resolv.conf
protectKernelDefaults: true
failSwapOn: false
volumePluginDir: /run/cluster/plugins
imageGCHighThresholdPercent: 100
evictionHard: { memory.available: 100Mi }
