package functionclient

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/structpb"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

const (
	// messagesPerLevel is how deep protobuf nests one level of an object: Struct, the entry of its map, and Value.
	messagesPerLevel = 3
	// envelopeDepth is that of the messages around a desired object.
	envelopeDepth = 4
)

var (
	errMalformed = errors.New("its answer is not a RunFunctionResponse")
	errNotFinite = errors.New("it has a number that is NaN or infinite")
)

// decode reads an answer. It measures it first, since a few megabytes can decode to hundreds.
func decode(data []byte, limits budget.Limits) (*fnv1.RunFunctionResponse, error) {
	response := &fnv1.RunFunctionResponse{}
	if err := (&meter{limits: limits}).walk(data, response.ProtoReflect().Descriptor(), 0); err != nil {
		return nil, err
	}
	if (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(data, response) != nil {
		return nil, errMalformed
	}
	return response, nil
}

// meter counts the messages in an encoded one.
type meter struct {
	limits   budget.Limits
	messages int
}

func (m *meter) walk(data []byte, of protoreflect.MessageDescriptor, depth int) error {
	if m.messages++; m.messages > m.limits.Of(budget.FunctionValues) {
		return fmt.Errorf("its answer is too large: %w", m.limits.More(budget.FunctionValues))
	}
	if depth > envelopeDepth+messagesPerLevel*m.limits.Of(budget.Depth) {
		return fmt.Errorf("its answer is too deep: %w", m.limits.More(budget.Depth))
	}
	for len(data) > 0 {
		number, wireType, size := protowire.ConsumeField(data)
		if size < 0 {
			return errMalformed
		}
		if field := of.Fields().ByNumber(number); wireType == protowire.BytesType && field != nil && field.Message() != nil {
			_, _, tagSize := protowire.ConsumeTag(data)
			inner, _ := protowire.ConsumeBytes(data[tagSize:])
			if err := m.walk(inner, field.Message(), depth+1); err != nil {
				return err
			}
		}
		data = data[size:]
	}
	return nil
}

// objectOf converts an object to the types of unstructured ones. The protocol has only doubles: whole ones become integers.
func objectOf(encoded *structpb.Struct) (object map[string]any, err error) {
	object = make(map[string]any, len(encoded.GetFields()))
	for name, value := range encoded.GetFields() {
		if object[name], err = valueOf(value); err != nil {
			return nil, err
		}
	}
	return object, nil
}

func valueOf(value *structpb.Value) (_ any, err error) {
	switch kind := value.GetKind().(type) {
	case *structpb.Value_StructValue:
		return objectOf(kind.StructValue)
	case *structpb.Value_ListValue:
		list := make([]any, len(kind.ListValue.GetValues()))
		for i, element := range kind.ListValue.GetValues() {
			if list[i], err = valueOf(element); err != nil {
				return nil, err
			}
		}
		return list, nil
	case *structpb.Value_NumberValue:
		return numberOf(kind.NumberValue)
	default:
		return value.AsInterface(), nil
	}
}

func numberOf(number float64) (any, error) {
	if math.IsNaN(number) || math.IsInf(number, 0) {
		return nil, errNotFinite
	}
	if whole, is := engine.WholeNumber(number); is {
		return whole, nil
	}
	return number, nil
}

// text makes one bounded line of what a function has written, for headers, terminals and status.
func text(written string) string {
	printable := strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) {
			return r
		}
		return ' '
	}, engine.Truncated(written))
	return strings.TrimSpace(printable)
}
