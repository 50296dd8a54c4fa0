package podlog

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/message/quote"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// maxReadBytes of one container are more than an answer holds, since the host sends the oldest line first and krop keeps the newest.
	maxReadBytes = 2 << 20
	// containerTimeout leaves time for other Pods if a node hangs.
	containerTimeout = 8 * time.Second
)

// readAll gives each container an equal share of the bytes that are left. It fails only if it can read none.
func (t *tail) readAll(ctx context.Context, containers []container) (string, error) {
	var all strings.Builder
	var warnings []string
	var failures []error
	for i, from := range containers {
		text, err := t.read(ctx, from)
		if err != nil {
			failures, warnings = append(failures, err), append(warnings, fmt.Sprintf("%s: %v", from, err))
			continue
		}
		prefix := ""
		if len(containers) > 1 {
			prefix = "[" + from.String() + "] "
		}
		text, isCut := lastLines(text, prefix, int(t.TailLines), (wire.MaxLogBytes-all.Len())/(len(containers)-i))
		if isCut {
			warnings = append(warnings, fmt.Sprintf("%s: only the last %d bytes are shown", from, len(text)))
		}
		all.WriteString(text)
	}
	if len(failures) == len(containers) {
		return "", failures[0]
	}
	for _, text := range warnings {
		warning.AddWarning(ctx, "", text)
	}
	return all.String(), nil
}

func (t *tail) read(ctx context.Context, from container) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, containerTimeout)
	defer cancel()
	options := t.LogOptions
	options.Resource, options.Container = "", from.name
	pod := plane.Object{GVR: corev1.SchemeGroupVersion.WithResource("pods"), Namespace: from.pod.Namespace, Name: from.pod.Name}
	text, err := t.host.Log(ctx, pod, options.Query(), maxReadBytes+1)
	if err != nil {
		return "", forConsumer(err)
	}
	// A log is asked for by name, which another tenant's Pod may have taken meanwhile.
	switch live, err := t.host.Get(ctx, pod); {
	case err != nil:
		return "", forConsumer(err)
	case live.GetUID() != from.pod.UID:
		return "", errGone
	case len(text) > maxReadBytes:
		return "", badRequest(fmt.Sprintf("these lines have more than %d MiB: ask for fewer, with --tail", maxReadBytes>>20))
	}
	return string(text), nil
}

// lastLines returns at most count printable lines in at most room bytes, each with the prefix. If room is too small, the first one
// may lack its beginning.
func lastLines(text, prefix string, count, room int) (_ string, isCut bool) {
	var lines []string
	for text != "" && len(lines) < count && !isCut {
		start := strings.LastIndexByte(strings.TrimSuffix(text, "\n"), '\n') + 1
		line := strings.TrimSuffix(quote.Printable(text[start:], '\n', '\t'), "\n") + "\n"
		text, room = text[:start], room-len(prefix)
		if isCut = len(line) > room; isCut {
			line = strings.ToValidUTF8(line[len(line)-max(room, 0):], "")
		}
		if line != "" {
			lines, room = append(lines, prefix+line), room-len(line)
		}
	}
	slices.Reverse(lines)
	return strings.Join(lines, ""), isCut
}
