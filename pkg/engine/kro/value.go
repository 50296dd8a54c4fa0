package kro

import (
	"encoding/base64"
	"fmt"

	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/common/types/traits"
	"github.com/kubernetes-sigs/kro/pkg/cel/conversion"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/engine"
)

// sized converts a CEL value to JSON values that share nothing with others, and returns their approximate size in bytes. omit()
// becomes kro's sentinel, and an absent optional value becomes empty. CEL values can share parts many times over, so the size is
// limited during conversion.
func sized(value ref.Val, empty any) (out any, size int, err error) {
	unfolding := jsonConversion{left: maxValue, empty: empty}
	out, err = unfolding.value(value)
	return out, maxValue - unfolding.left, err
}

type jsonConversion struct {
	left  int
	empty any
}

func (u *jsonConversion) value(value ref.Val) (any, error) {
	if err := u.take(elementSize); err != nil {
		return nil, err
	}
	switch v := value.(type) {
	case nil:
		return nil, nil
	case types.String:
		return string(v), u.take(len(v))
	case types.Bytes: // as JSON has them, such as one key of a Secret's data in another Secret
		return base64.StdEncoding.EncodeToString(v), u.take(len(v))
	case *types.Optional:
		if !v.HasValue() {
			return u.empty, nil
		}
		return u.value(v.GetValue())
	case traits.Mapper:
		return u.mapping(v)
	case traits.Lister:
		return u.list(v)
	}
	out, err := conversion.GoNativeType(value)
	if err != nil {
		return nil, err
	}
	return conversion.EnsureJSONSafe(out)
}

func (u *jsonConversion) take(n int) error {
	if u.left -= n; u.left < 0 {
		return tooLarge(maxValue + 1)
	}
	return nil
}

func (u *jsonConversion) list(list traits.Lister) (any, error) {
	out := []any{}
	for it := list.Iterator(); it.HasNext() == types.True; {
		element, err := u.value(it.Next())
		if err != nil {
			return nil, err
		}
		out = append(out, element)
	}
	return out, nil
}

func (u *jsonConversion) mapping(mapping traits.Mapper) (any, error) {
	// Maps of objects are copied as stored: the data of a Secret, if passed on as a whole, stay base64.
	if stored, ok := mapping.Value().(map[string]any); ok {
		if err := u.take(engine.JSONSize(stored)); err != nil {
			return nil, err
		}
		return runtime.DeepCopyJSON(stored), nil
	}
	out := map[string]any{}
	for _, key := range sortedKeys(mapping) { // so that the first error is always the same
		name, ok := key.(types.String)
		if !ok {
			return nil, fmt.Errorf("a map's key is %s, expected string", key.Type().TypeName())
		}
		value, found := mapping.Find(name)
		if !found {
			continue
		}
		if err, ok := value.(*types.Err); ok {
			return nil, err
		}
		element, err := u.value(value)
		if err != nil {
			return nil, err
		}
		out[string(name)] = element
	}
	return out, nil
}
