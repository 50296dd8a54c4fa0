package wire

import (
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// The subresources of instances that lead into their Pods. The first two are named like those of Pods.
const (
	ExecSubresource        = "exec"
	PortForwardSubresource = "portforward"
	RunSubresource         = "run"
)

// TicketHeader has the ticket of a session. Audit logs record the URL of a request, but not its headers.
const TicketHeader = "Krop-Ticket"

// Ticket answers the POST that comes before a session.
type Ticket struct {
	// Ticket is a secret that opens one session with the same parameters.
	Ticket string `json:"ticket"`
	// Pod is the one that the session would reach now.
	Pod string `json:"pod"`
}

// Runs answers a POST to RunSubresource.
type Runs struct {
	Jobs []StartedJob `json:"jobs"`
}

// StartedJob is a Job that krop has created from a CronJob, or is about to replace.
type StartedJob struct {
	// Resource is a path of ids, as in AccessOptions.
	Resource string `json:"resource"`
	Name     string `json:"name"`
	IsRepeat bool   `json:"isRepeat,omitempty"`
}

// AccessOptions are the parameters of the three subresources. Each has only some of them.
type AccessOptions struct {
	// Resource is an id in the blueprint, or a path of ids into nested instances, such as database/server. It may be empty if only one
	// resource is exposed.
	Resource string
	// Pod and Container are empty for krop's choice.
	Pod, Container string
	Command        []string
	Stdin, TTY     bool
	Port           int32
}

var accessParameters = map[string][]string{
	ExecSubresource:        {"resource", "pod", "container", "command", "stdin", "tty"},
	PortForwardSubresource: {"resource", "pod", "port"},
	RunSubresource:         {"resource"},
}

// Query is the inverse of ParseAccessOptions.
func (o AccessOptions) Query() url.Values {
	query := url.Values{}
	set := func(name string, isSet bool, values ...string) {
		if isSet {
			query[name] = values
		}
	}
	set("resource", o.Resource != "", o.Resource)
	set("pod", o.Pod != "", o.Pod)
	set("container", o.Container != "", o.Container)
	set("command", len(o.Command) > 0, o.Command...)
	set("stdin", o.Stdin, "true")
	set("tty", o.TTY, "true")
	set("port", o.Port != 0, strconv.Itoa(int(o.Port)))
	return query
}

// ParseAccessOptions reads the query of a subresource. It rejects parameters that it would have to ignore, such as dryRun.
func ParseAccessOptions(subresource string, query url.Values) (AccessOptions, error) {
	var options AccessOptions
	known := accessParameters[subresource]
	for name, values := range query {
		if name == "timeout" || name == "pretty" { // clients add them to any request
			continue
		}
		if !slices.Contains(known, name) {
			return AccessOptions{}, fmt.Errorf("the parameter %q is not supported: use %s", name, strings.Join(known, ", "))
		}
		if err := options.set(name, values); err != nil {
			return AccessOptions{}, fmt.Errorf("the parameter %q %w", name, err)
		}
	}
	switch {
	case subresource == ExecSubresource && len(options.Command) == 0:
		return AccessOptions{}, errors.New(`the parameter "command" is required`)
	case subresource == PortForwardSubresource && options.Port == 0:
		return AccessOptions{}, errors.New(`the parameter "port" is required`)
	}
	return options, nil
}

func (o *AccessOptions) set(name string, values []string) (err error) {
	if name == "command" {
		o.Command = values
		return nil
	}
	if len(values) != 1 {
		return errors.New("must be given once")
	}
	switch value := values[0]; name {
	case "resource":
		o.Resource = value
	case "pod":
		o.Pod = value
	case "container":
		o.Container = value
	case "stdin":
		o.Stdin, err = parseBool(value)
	case "tty":
		o.TTY, err = parseBool(value)
	case "port":
		o.Port, err = ParsePort(value)
	}
	return err
}

// ParsePort reads a number from 1 to 65535.
func ParsePort(text string) (int32, error) {
	port, err := parseNumber(text, 1, math.MaxUint16)
	return int32(port), err
}
