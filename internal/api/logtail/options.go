// Package logtail is what the server and krop logs agree on about the subresource log of instances: its parameters and its text.
package logtail

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/url"
	"strconv"
)

const (
	// Subresource is named like that of Pods.
	Subresource = "log"
	// DefaultLines show a stack trace with what has led to it.
	DefaultLines = 100
	// MaxLines of a usual length fit into one answer.
	MaxLines = 5000
)

// Storage serves the subresource of one kind.
type Storage interface {
	// Tail returns Printable text of at most MaxBytes. ctx has the workspace and the namespace, and takes warnings.
	Tail(ctx context.Context, name string, options Options) (string, error)
}

// Options say which lines are wanted. Apart from Resource, they are those of a Pod's log.
type Options struct {
	// Resource is an id in the blueprint. Empty means all that expose logs.
	Resource string
	// Container is empty for all containers.
	Container string
	// TailLines counts for each container.
	TailLines int64
	// SinceSeconds is 0 for lines of any age.
	SinceSeconds int64
	Previous     bool
	Timestamps   bool
}

// Query is the inverse of Parse.
func (o Options) Query() url.Values {
	query := url.Values{}
	set := func(name, value string, isSet bool) {
		if isSet {
			query.Set(name, value)
		}
	}
	set("resource", o.Resource, o.Resource != "")
	set("container", o.Container, o.Container != "")
	set("tailLines", strconv.FormatInt(o.TailLines, 10), true)
	set("sinceSeconds", strconv.FormatInt(o.SinceSeconds, 10), o.SinceSeconds != 0)
	set("previous", "true", o.Previous)
	set("timestamps", "true", o.Timestamps)
	return query
}

// Parse reads a query. It rejects parameters that it would have to ignore, such as follow.
func Parse(query url.Values) (Options, error) {
	options := Options{TailLines: DefaultLines}
	for name := range query {
		if err := options.set(name, query.Get(name)); err != nil {
			return Options{}, fmt.Errorf("the parameter %q %w", name, err)
		}
	}
	return options, nil
}

func (o *Options) set(name, value string) (err error) {
	switch name {
	case "resource":
		o.Resource = value
	case "container":
		o.Container = value
	case "tailLines":
		o.TailLines, err = parseNumber(value, 0, MaxLines)
	case "sinceSeconds":
		o.SinceSeconds, err = parseNumber(value, 1, math.MaxInt32)
	case "previous":
		o.Previous, err = parseBool(value)
	case "timestamps":
		o.Timestamps, err = parseBool(value)
	case "timeout", "pretty": // clients add them to any request
	default:
		err = errors.New("is not supported: use resource, container, tailLines, sinceSeconds, previous or timestamps")
	}
	return err
}

func parseNumber(text string, least, most int64) (int64, error) {
	number, err := strconv.ParseInt(text, 10, 64)
	if err != nil || number < least || number > most {
		return 0, fmt.Errorf("must be a number from %d to %d", least, most)
	}
	return number, nil
}

func parseBool(text string) (bool, error) {
	value, err := strconv.ParseBool(text)
	if err != nil {
		return false, errors.New("must be true or false")
	}
	return value, nil
}
