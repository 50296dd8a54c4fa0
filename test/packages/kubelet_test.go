package packages

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/process"
)

// This file does a kubelet's work for a site. A container is a process whose absolute paths lead into a folder of its own.

func (s *site) rootOf(container string) string { return filepath.Join(s.dir, "containers", container) }

func (s *site) pod(deployment string) corev1.PodSpec {
	found, err := s.cluster.AppsV1().Deployments(kcpNamespace).Get(s.Context(), deployment, metav1.GetOptions{})
	must(s.T, err)
	return found.Spec.Template.Spec
}

// secret waits until cert-manager has issued it.
func (s *site) secret(name string) map[string][]byte {
	var found *corev1.Secret
	s.await("the Secret "+name, func() (err error) {
		found, err = s.cluster.CoreV1().Secrets(kcpNamespace).Get(s.Context(), name, metav1.GetOptions{})
		return err
	})
	return found.Data
}

// filesOf is empty for a writable volume.
func (s *site) filesOf(volume corev1.Volume) map[string]string {
	if volume.ConfigMap != nil {
		found, err := s.cluster.CoreV1().ConfigMaps(kcpNamespace).Get(s.Context(), volume.ConfigMap.Name, metav1.GetOptions{})
		must(s.T, err)
		return found.Data
	}
	if volume.Secret == nil {
		return nil
	}
	data, files := s.secret(volume.Secret.SecretName), map[string]string{}
	for _, item := range volume.Secret.Items {
		files[item.Path] = string(data[item.Key])
	}
	if len(files) == 0 {
		for key, content := range data {
			files[key] = string(content)
		}
	}
	return files
}

// mount creates or updates the volumes. All files of a volume change at once.
func (s *site) mount(pod corev1.PodSpec, container corev1.Container) {
	root := s.rootOf(container.Name)
	for _, mount := range container.VolumeMounts {
		files := s.filesOf(volumeOf(s.T, pod, mount))
		path := root + mount.MountPath
		if len(files) == 0 {
			must(s.T, os.MkdirAll(path, 0o700))
			continue
		}
		must(s.T, os.MkdirAll(filepath.Dir(path), 0o700))
		folder, err := os.MkdirTemp(root, "volume-")
		must(s.T, err)
		for name, content := range files {
			must(s.T, os.WriteFile(filepath.Join(folder, name), []byte(strings.ReplaceAll(content, " /etc/", " "+root+"/etc/")), 0o600))
		}
		former, _ := os.Readlink(path) // empty at the first mount
		must(s.T, os.Symlink(folder, path+".new"))
		must(s.T, os.Rename(path+".new", path))
		must(s.T, os.RemoveAll(former))
	}
}

// startContainer ends the container of that name, and starts this one. It has no /tmp, as on a read-only root.
func (s *site) startContainer(pod corev1.PodSpec, container corev1.Container, flags ...string) *process.Process {
	if former := s.running[container.Name]; former != nil {
		former.Kill()
	}
	s.mount(pod, container)
	root, command, env := s.rootOf(container.Name), container.Command, []string{"TMPDIR=/tmp"}
	if len(command) == 0 {
		command = []string{"krop"}
	}
	for _, variable := range container.Env {
		env = append(env, variable.Name+"="+variable.Value)
	}
	args := slices.Concat(command[1:], container.Args, flags)
	for _, words := range [][]string{args, env} {
		for i := range words {
			words[i] = strings.Replace(words[i], "=/", "="+root+"/", 1)
		}
	}
	must(s.T, os.WriteFile(filepath.Join(root, "environment"), []byte(strings.Join(env, "\n")), 0o600))
	return s.startProcess(process.Spec{Name: container.Name, Path: testbed.Program(s.bin, command[0]), Args: args, Env: env})
}

func (s *site) startProcess(spec process.Spec) *process.Process {
	spec.Dir, spec.LogFile, spec.Env = s.dir, filepath.Join(s.TempDir(), spec.Name+".log"), slices.Concat(s.env, spec.Env)
	started, err := process.Start(spec)
	must(s.T, err)
	s.running[spec.Name] = started
	s.Cleanup(func() {
		if started.Kill(); s.Failed() {
			s.Log(started.Failure())
		}
	})
	return started
}

// serve starts a Deployment's container. As with a Service, the address leads to it only once it is ready.
func (s *site) serve(deployment, address string, flags ...string) {
	pod, port := s.pod(deployment), reservePort(s.T)
	container := pod.Containers[0]
	server := s.startContainer(pod, container, append(flags, "--bind-address=127.0.0.1", "--secure-port="+port)...)
	must(s.T, server.AwaitReady(s.Context(), sitePatience, func(ctx context.Context) error {
		if code, answer := probe(ctx, container.ReadinessProbe, port); code != http.StatusOK {
			return fmt.Errorf("%d: %s", code, answer)
		}
		return nil
	}))
	s.network.route(address, port)
}

func (s *site) startBootstrap() {
	if former := s.running["krop"]; former != nil {
		former.Kill()
	}
	pod := s.pod("krop")
	s.startContainer(pod, pod.InitContainers[0])
}

// awaitBootstrap restarts the init container if it fails, as it may while kcp restarts.
func (s *site) awaitBootstrap(line string) {
	s.await("the init container", func() error {
		bootstrap := s.running["bootstrap"]
		ended := !bootstrap.Running()
		if strings.Contains(string(contentOf(s.T, bootstrap.LogFile())), line) {
			return nil
		}
		if ended {
			s.Log(bootstrap.Failure())
			s.startBootstrap()
		}
		return fmt.Errorf("it has not printed %q", line)
	})
}
