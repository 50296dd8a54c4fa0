package hosts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

func TestABadKubeconfigIsRejectedWithItsField(t *testing.T) {
	t.Parallel()
	other, err := clientcmd.LoadFromFile(string(eu))
	must(t, err)
	ran := filepath.Join(t.TempDir(), "ran")
	for want, change := range map[string]func(*clientcmdapi.Cluster, *clientcmdapi.AuthInfo){
		"user.exec: plugins are not allowed": func(_ *clientcmdapi.Cluster, user *clientcmdapi.AuthInfo) {
			user.Exec = &clientcmdapi.ExecConfig{APIVersion: "client.authentication.k8s.io/v1", Command: "touch", Args: []string{ran}}
		},
		"user: the cluster rejects the credentials": func(_ *clientcmdapi.Cluster, user *clientcmdapi.AuthInfo) { user.Token = "revoked" },
		"cluster.certificate-authority-data: the server's certificate": func(cluster *clientcmdapi.Cluster, _ *clientcmdapi.AuthInfo) {
			cluster.CertificateAuthorityData = other.Clusters["testbed"].CertificateAuthorityData
		},
		"cluster.server: 127.0.0.2:1: krop's administrator has not allowed": func(cluster *clientcmdapi.Cluster, _ *clientcmdapi.AuthInfo) {
			cluster.Server = "https://127.0.0.2:1"
		},
	} {
		config, err := clientcmd.Load([]byte(toSecond(t)))
		must(t, err)
		change(config.Clusters["second"], config.AuthInfos["user"])
		text, err := clientcmd.Write(*config)
		must(t, err)
		provider.fails(t, secret("bad", string(text))+host("bad", ""), "kubectl apply -f -", `The Host "bad" is invalid: spec.kubeconfigSecretRef`, want)
	}
	provider.fails(t, secret("bad", toSecond(t))+host("bad", "identity: other"), "kubectl apply -f -", "spec.identity", "instead of other")
	provider.fails(t, "", "kubectl get host bad", "NotFound")
	if _, err := os.Stat(ran); err == nil {
		t.Error("krop has run the kubeconfig's command")
	}
}

func TestAHostWaitsForItsSecretAndKeepsItsIdentity(t *testing.T) {
	t.Parallel()
	contains(t, provider.apply(t, host("early", "")), "Warning: the Host is not ready: the Secret default/early does not exist")
	provider.apply(t, secret("early", toSecond(t)))
	provider.awaitHost(t, "early", "Connected")
	identity := us.run(t, "kubectl get namespace kube-system -o jsonpath={.metadata.uid}")
	replaced, err := provider.try(t.Context(), strings.TrimSuffix(host("early", ""), "---\n"), "kubectl replace -f - -o jsonpath='{.spec.identity} {.status.version}'")
	must(t, err)
	contains(t, replaced, identity+" v1.")
	provider.run(t, "kubectl delete secret early")
	provider.awaitHost(t, "early", "SecretUnavailable")
	provider.run(t, "kubectl delete host early")
}

func TestABlueprintHasToFitAllOfItsHosts(t *testing.T) {
	t.Parallel()
	missing := api{"Unfit", `{names: [eu, mars], select: "${schema.spec.region}"}`, "default"}
	provider.fails(t, missing.blueprint(), "kubectl apply -f -", `spec.hosts.names[1]: Invalid value: "mars": this workspace has no such Host`)
	missing.hosts = "{names: [mars]}"
	provider.fails(t, missing.blueprint(), "kubectl apply -f -", "spec.hosts.names[0]")

	eu.apply(t, `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: rockets.example.org}
spec:
  group: example.org
  scope: Namespaced
  names: {kind: Rocket, plural: rockets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]`)
	eu.run(t, "kubectl wait --for=condition=Established crd/rockets.example.org")
	both := api{"Unfit", `{names: [eu, us], select: "${schema.spec.region}"}`, "default"}.blueprint()
	rockets := strings.NewReplacer("apiVersion: v1\n", "apiVersion: example.org/v1\n", "ConfigMap", "Rocket").Replace(both)
	provider.fails(t, rockets, "kubectl apply -f -", `host "us" serves no example.org/v1, Kind=Rocket`)
	provider.fails(t, strings.Replace(rockets, "[eu, us]", "[eu]", 1), "kubectl apply -f -", `the user of the Host "eu" may not get, list`)
}

func TestAnOperatorConfinesKropToNamespaces(t *testing.T) {
	t.Parallel()
	us.run(t, "kubectl create namespace one; kubectl create namespace two")
	kubeconfig := accountOnSecond(t, "confined", "--namespaces=one,two")
	provider.apply(t, secret("confined", kubeconfig)+host("confined", ""))
	fenced := api{"Fence", "{names: [confined]}", "${schema.spec.namespace}"}
	provider.fails(t, fenced.blueprint(), "kubectl apply -f -", `the user of the Host "confined" may not`)

	provider.apply(t, host("confined", "namespaces: [one, two]"))
	await(t, "confined to the namespaces one, two", func() string {
		output, _ := provider.try(t.Context(), api{"Fence", fenced.hosts, "default"}.blueprint(), "kubectl apply -f -")
		return output
	})
	provider.fails(t, api{"Fence", "{names: [confined], namespaces: Isolated}", ""}.blueprint(), "kubectl apply -f -", "spec.hosts.namespaces", "confined")
	fenced.offer(t, consumer)
	consumer.fails(t, fenced.instance("outside", `"namespace": "default"`), "kubectl apply -f -", "krop is confined to other namespaces")
	for _, namespace := range []string{"one", "two"} {
		consumer.apply(t, fenced.instance("in-"+namespace, `"namespace": "`+namespace+`"`))
		us.revertsDrift(t, "in-"+namespace)
	}
}
