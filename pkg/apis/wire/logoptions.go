package wire

import (
	"errors"
	"fmt"
	"math"
	"net/url"
	"strconv"
)

const (
	// LogSubresource of instances is named like that of Pods.
	LogSubresource = "log"
	// DefaultLogLines show a stack trace with what has led to it.
	DefaultLogLines = 100
	// MaxLogLines of a usual length fit into one answer.
	MaxLogLines = 5000
)

// LogOptions say which lines are wanted. Apart from Resource, they are those of a Pod's log.
type LogOptions struct {
	// Resource is an id in the blueprint, or a path of ids into nested instances. Empty means all that expose logs.
	Resource string
	// Container is empty for all containers.
	Container string
	// TailLines counts for each container.
	TailLines int64
	// SinceSeconds is 0 for lines of any age.
	SinceSeconds int64
	Previous     bool
	Timestamps   bool
	// Follow needs a WebSocket.
	Follow bool
}

// Query is the inverse of ParseLogOptions.
func (o LogOptions) Query() url.Values {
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
	set("follow", "true", o.Follow)
	return query
}

// ParseLogOptions reads a query. It rejects parameters that it would have to ignore, such as limitBytes.
func ParseLogOptions(query url.Values) (LogOptions, error) {
	options := LogOptions{TailLines: DefaultLogLines}
	for name := range query {
		if err := options.set(name, query.Get(name)); err != nil {
			return LogOptions{}, fmt.Errorf("the parameter %q %w", name, err)
		}
	}
	return options, nil
}

func (o *LogOptions) set(name, value string) (err error) {
	switch name {
	case "resource":
		o.Resource = value
	case "container":
		o.Container = value
	case "tailLines":
		o.TailLines, err = parseNumber(value, 0, MaxLogLines)
	case "sinceSeconds":
		o.SinceSeconds, err = parseNumber(value, 1, math.MaxInt32)
	case "previous":
		o.Previous, err = parseBool(value)
	case "timestamps":
		o.Timestamps, err = parseBool(value)
	case "follow":
		o.Follow, err = parseBool(value)
	case "timeout", "pretty": // clients add them to any request
	default:
		err = errors.New("is not supported: use resource, container, tailLines, sinceSeconds, previous, timestamps or follow")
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
