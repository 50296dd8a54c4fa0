package packages

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// withOptions is an installation with the values that no example sets.
func withOptions(t *testing.T) values {
	t.Helper()
	return with(t, "one-replica", values{
		"kcp.workspace": "root:platform:krop", "storage.prefix": "/second", "storage.encryptionSecret": "keys",
		"host.kubeconfigSecret": "host", "host.identity": "4f1c", "host.functionNamespace": "functions", "orphanGracePeriod": "72h", "providerGracePeriod": "1h30m",
		"allowedPlaintextAddresses": []any{"*.functions.svc:9443"},
		"allowedAddresses":          []any{"*.example.org:443", "10.8.0.0/16"},
		"registryProxy":             values{"url": "http://proxy:3128", "loginSecret": "proxy-login", "noProxy": []any{"10.8.0.0/16"}},
		"host.functionEgress":       []any{"*:443"}, "host.functionMaxRequests": values{"cpu": 0.5}, "host.functionMaxLimits": values{"cpu": int64(4), "memory": "4Gi"},
		"backup":    values{"enabled": true, "interval": "1h30m", "keep": int64(7)},
		"bootstrap": values{"enabled": true, "kubeconfigSecret": "admin"},
	})
}

func TestValuesBecomeFlags(t *testing.T) {
	const workspace = "--workspace=root:platform:krop"
	chart := mustRender(t, withOptions(t))
	pods := podsOf(t, chart)
	for i, flags := range [][]string{
		{"serve", workspace, "--etcd-prefix=/second", "--host-identity=4f1c", "--function-namespace=functions", "--orphan-grace-period=72h", "--provider-grace-period=1h30m", "--allowed-plaintext-addresses=*.functions.svc:9443", "--allowed-addresses=*.example.org:443,10.8.0.0/16",
			"--registry-proxy=http://proxy:3128", "--registry-no-proxy=10.8.0.0/16",
			"--backup-interval=1h30m", "--backup-keep=7",
			"--function-egress=*:443", "--function-max-requests=cpu=0.5", "--function-max-limits=cpu=4", "--function-max-limits=memory=4Gi"},
		{"bootstrap", workspace},
	} {
		for _, flag := range flags {
			if args := pods[i].Spec.Containers[0].Args; !slices.Contains(args, flag) {
				t.Errorf("%v lacks %s", args, flag)
			}
		}
	}
	if !strings.Contains(chart.notes, "krop prepare --krop-user=krop "+workspace) {
		t.Errorf("the notes don't tell providers the workspace: %s", chart.notes)
	}
}

func TestReplacedSecretsReachThePod(t *testing.T) {
	pod := podsOf(t, mustRender(t, withOptions(t)))[0].Spec
	for _, c := range []struct{ flag, secret, key string }{
		{"--kubeconfig", "krop-kubeconfig", "kubeconfig"},
		{"--host-kubeconfig", "host", "kubeconfig"},
		{"--registry-proxy-login-file", "proxy-login", "login"},
		{"--encryption-provider-config", "keys", "config.yaml"},
	} {
		mount := mountOf(t, pod, c.secret)
		if mount.SubPath != "" || mount.SubPathExpr != "" {
			t.Errorf("%s is mounted with a subPath, which a kubelet never updates", c.secret)
		}
		if want := c.flag + "=" + mount.MountPath + "/" + c.key; !slices.Contains(pod.Containers[0].Args, want) {
			t.Errorf("%v lacks %s", pod.Containers[0].Args, want)
		}
	}
}

func mountOf(t *testing.T, pod corev1.PodSpec, secret string) corev1.VolumeMount {
	t.Helper()
	for _, volume := range pod.Volumes {
		for _, mount := range pod.Containers[0].VolumeMounts {
			if mount.Name == volume.Name && volume.Secret != nil && volume.Secret.SecretName == secret {
				return mount
			}
		}
	}
	t.Fatalf("the Secret %s is not mounted", secret)
	return corev1.VolumeMount{}
}
