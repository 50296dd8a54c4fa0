package testbed

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// kcpBinariesVariable names a folder with another version of kcp's servers.
const kcpBinariesVariable = "KROP_KCP_BINARIES"

// OtherKcp says whether the user has replaced the kcp that make builds.
func OtherKcp() bool { return os.Getenv(kcpBinariesVariable) != "" }

func checkOtherKcp() error {
	if !OtherKcp() {
		return nil
	}
	folder := os.Getenv(kcpBinariesVariable)
	if !filepath.IsAbs(folder) { // each package's tests run in their own folder
		return fmt.Errorf("%s must be an absolute path, and is %q", kcpBinariesVariable, folder)
	}
	return nil
}

// newerSlices is the name of kcp's endpoint slices after v0.32.
const newerSlices = "clustercachedresourceendpointslices"

// IsAfterV032 says whether the shards name their users, and pass no redirects on.
func (b *Bed) IsAfterV032(ctx context.Context) (bool, error) {
	served, err := b.Kubectl(Admin).Run(ctx, "api-resources", "--output=name", "--api-group="+cachedResources.Group)
	return strings.Contains(served.Stdout, newerSlices), err
}

// APIExportSlices is the kind after v0.32. krop's slice of this kind is named EXPORT.krop-route.
var APIExportSlices = schema.GroupVersionResource{Group: "apis.kcp.io", Version: "v1alpha1", Resource: "apiexportendpointslices"}

// EndpointSlice is the resource and the name of the slice that has krop's addresses for an export.
func (b *Bed) EndpointSlice(ctx context.Context, export string) (_ schema.GroupVersionResource, name string, _ error) {
	isNewer, err := b.IsAfterV032(ctx)
	if isNewer {
		return APIExportSlices, export + ".krop-route", err
	}
	return cachedResources.GroupVersion().WithResource("cachedresourceendpointslices"), export, err
}

// ShardPath is the path at which shards ask krop for an export, which is written as CLUSTER/NAME. It has the export's secret.
func (b *Bed) ShardPath(ctx context.Context, export string) (string, error) {
	cluster, name, _ := strings.Cut(export, "/")
	resource, name, err := b.EndpointSlice(ctx, name)
	if err != nil {
		return "", err
	}
	client, err := b.client(Admin, cluster)
	if err != nil {
		return "", err
	}
	slice, err := client.Resource(resource).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	return wire.SecretIn(fmt.Sprint(slice.Object["status"])).After(kropPath + export), nil
}

// hasFlag asks a server's help. Only another kcp has flags that v0.32 lacks.
func (b *Bed) hasFlag(binary, flag string, helpArgs ...string) (bool, error) {
	if !OtherKcp() {
		return false, nil
	}
	help, err := exec.Command(b.options.binary(binary), helpArgs...).CombinedOutput()
	if err != nil {
		return false, fmt.Errorf("%s %s: %w", binary, strings.Join(helpArgs, " "), err)
	}
	return strings.Contains(string(help), flag), nil
}

// forwarderArgs give a shard its certificate for virtual resources, if its version has one.
func (b *Bed) forwarderArgs() ([]string, error) {
	const flag = "--virtual-resource-endpoint-client-"
	if has, err := b.hasFlag(kcpBinary, flag+"cert-file", "start", "options"); !has {
		return nil, err
	}
	pair, err := b.pki.Client(pki.Client, pki.Identity{Name: wire.ForwarderName, Groups: []string{wire.ForwarderName}})
	return []string{flag + "cert-file=" + pair.CertFile, flag + "key-file=" + pair.KeyFile}, err
}
