package watchcache

import (
	"context"
	"reflect"

	"k8s.io/apimachinery/pkg/runtime"
)

// What Go allocates for decoded JSON. A map has room for at least 8 fields, and a larger one may be half empty.
const (
	valueBytes    = 16
	smallMapBytes = 336
	fieldBytes    = 64
)

// bytesOf estimates the memory of an object.
func bytesOf(object runtime.Object) int { return bytesOfValue(reflect.ValueOf(object).Elem()) }

func bytesOfValue(value reflect.Value) (bytes int) {
	switch value.Kind() {
	case reflect.Interface:
		return valueBytes + bytesOfValue(value.Elem())
	case reflect.String:
		return value.Len()
	case reflect.Map:
		bytes = max(smallMapBytes, value.Len()*fieldBytes)
		for field := value.MapRange(); field.Next(); {
			bytes += bytesOfValue(field.Key()) + bytesOfValue(field.Value())
		}
	case reflect.Slice:
		for i := range value.Len() {
			bytes += valueBytes + bytesOfValue(value.Index(i))
		}
	case reflect.Struct:
		for i := range value.NumField() {
			bytes += bytesOfValue(value.Field(i))
		}
	}
	return bytes
}

// ListSize is the memory of a list's decoded objects, in bytes.
type ListSize struct {
	Total, Largest int
	// FromEtcd says that the objects are yet to be read. Total is then that of the whole kind.
	FromEtcd bool
}

// Admitter decides when a list may take its memory. It may wait, and is called from several goroutines.
type Admitter interface {
	AdmitList(size ListSize) error
}

type admitterKey struct{}

// WithAdmitter makes lists ask the admitter before they hold any object. One list may ask more than once.
func WithAdmitter(ctx context.Context, admitter Admitter) context.Context {
	return context.WithValue(ctx, admitterKey{}, admitter)
}

func admit(ctx context.Context, size ListSize) error {
	if admitter, ok := ctx.Value(admitterKey{}).(Admitter); ok {
		return admitter.AdmitList(size)
	}
	return nil
}
