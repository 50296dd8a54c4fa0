package podlog

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

const (
	// maxReadBytes of one container are more than an answer holds, since the host sends the oldest line first and krop keeps the newest.
	maxReadBytes = 2 << 20
	// containerTimeout leaves time for other Pods if a node hangs.
	containerTimeout = 8 * time.Second
)

// readAll gives each container an equal share of the bytes that are left. It fails only if it can read none.
func (t *tail) readAll(ctx context.Context) (string, error) {
	containers := t.containers
	var all strings.Builder
	var warnings []string
	var failures []error
	for i, from := range containers {
		text, err := t.read(ctx, from)
		if err != nil {
			failures, warnings = append(failures, err), append(warnings, fmt.Sprintf("%s: %v", from, err))
			continue
		}
		text, isCut := lastLines(text, t.prefixOf(from), int(t.TailLines), (wire.MaxLogBytes-all.Len())/(len(containers)-i))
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
	text, err := from.pod.Host.Log(ctx, from.pod.Address(), t.queryFor(from), maxReadBytes+1)
	if err == nil {
		err = from.pod.Confirm(ctx)
	}
	if err != nil {
		return "", t.found.HostError(err)
	}
	if len(text) > maxReadBytes {
		return "", apierrors.NewBadRequest(fmt.Sprintf("these lines have more than %d MiB: ask for fewer, with --tail", maxReadBytes>>20))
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
