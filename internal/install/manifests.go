package install

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"go.yaml.in/yaml/v3"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/message/advice"
)

// Settings are what manifests depend on.
type Settings struct {
	// User is the name of krop's user on the server that gets the manifests.
	User string
	// Home is the path of krop's own workspace.
	Home string
	// ServiceAccount is NAMESPACE/NAME of an account on a host, which stands in for User. May be empty.
	ServiceAccount string
	// Namespaces are the only ones on a host in which krop gets rights on children. If there are none, it gets them in all.
	Namespaces []string
	// Patch asks for Argo CD's health checks as a merge patch for its ConfigMap.
	Patch bool
	// Kinds are those of the instances that get a health check in the patch, each as Kind.group.
	Kinds []string
}

// Manifests returns a set of manifests, with their comments.
func Manifests(set string, settings Settings) ([]byte, error) {
	if settings.User == "" || settings.Home == "" {
		return nil, errors.New("--krop-user and --workspace must not be empty")
	}
	isForHost := slices.Contains([]string{"host", "workloads", "portforward", "exec"}, set)
	if !isForHost && (settings.ServiceAccount != "" || len(settings.Namespaces) > 0) {
		return nil, errors.New("--service-account and --namespaces are only for host, workloads, portforward and exec")
	}
	if settings.Patch && set != "argocd" {
		return nil, errors.New("--patch is only for argocd")
	}
	if len(settings.Kinds) > 0 && !settings.Patch {
		return nil, errors.New("--kinds is only for argocd --patch")
	}
	switch set {
	case "host":
		return settings.renderForHost(filesIn("host"), true)
	case "workloads", "portforward", "exec":
		return settings.renderForHost(filesIn("host/"+set), false)
	case "root":
		return settings.render([]string{manifests.ShardRights})
	case "provider":
		return settings.render(filesIn("provider"))
	case "argocd":
		if settings.Patch {
			return argoCDPatch(settings.Kinds)
		}
		return manifests.Applied.ReadFile(healthCheck)
	default:
		return nil, fmt.Errorf("there are no manifests %q: use host, workloads, portforward, exec, provider, root or argocd", set)
	}
}

func filesIn(folder string) []string {
	names, _ := fs.Glob(manifests.Applied, folder+"/*.yaml") // fails only for a malformed pattern
	return names
}

func (s Settings) render(files []string) ([]byte, error) {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	for _, file := range files {
		if err := s.encode(encoder, file); err != nil {
			return nil, fmt.Errorf("manifest %s: %w", file, err)
		}
	}
	err := encoder.Close()
	return out.Bytes(), err
}

func (s Settings) encode(encoder *yaml.Encoder, file string) error {
	content, err := manifests.Applied.ReadFile(file)
	if err != nil {
		return err
	}
	for decoder := yaml.NewDecoder(bytes.NewReader(content)); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		document.HeadComment = "Source: " + manifests.Folder + "/" + file // messages name it
		s.customize(file, document.Content[0])
		if field(document.Content[0], "kind").Value == "ClusterRoleBinding" {
			err = s.encodeBinding(encoder, file, &document)
		} else {
			err = encoder.Encode(&document)
		}
		if err != nil {
			return err
		}
	}
}

// customize makes an object what krop bootstrap or krop prepare would apply.
func (s Settings) customize(file string, object *yaml.Node) {
	switch field(object, "kind").Value {
	case "APIBinding":
		setText(field(object, "spec", "reference", "export", "path"), s.Home)
	case "ClusterRole":
		for _, rule := range field(object, "rules").Content {
			if field(rule, "verbs").Content[0].Value == advice.VerbImpersonate {
				setText(field(rule, "resourceNames").Content[0], s.User)
			}
		}
	case "ClusterRoleBinding":
		for _, subject := range field(object, "subjects").Content {
			if field(subject, "kind").Value == "User" {
				setText(field(subject, "name"), s.User)
			}
		}
		if name := field(object, "metadata", "name"); file == manifests.ShardRights { // each installation has its own in root
			setText(name, name.Value+":"+s.Home)
		}
	}
}

// setText quotes the text, since kubectl reads a bare word such as "no" as a boolean.
func setText(node *yaml.Node, text string) { node.Value, node.Style = text, yaml.DoubleQuotedStyle }

// field returns an empty node if the path leads nowhere.
func field(node *yaml.Node, path ...string) *yaml.Node {
	if len(path) == 0 {
		return node
	}
	for i := 0; i+1 < len(node.Content); i += 2 {
		if node.Content[i].Value == path[0] {
			return field(node.Content[i+1], path[1:]...)
		}
	}
	return &yaml.Node{}
}
