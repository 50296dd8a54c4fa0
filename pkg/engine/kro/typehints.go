package kro

import (
	"regexp"
	"slices"
	"strings"

	"github.com/google/cel-go/common/operators"
)

// operandTypes returns the first word of each type in CEL's signature of a call: list and int for "(list(string), int)".
func operandTypes(signature string) (names []string) {
	signature = strings.Replace(strings.TrimPrefix(signature, "("), ".(", ", ", 1) // the receiver of a method
	for typeParameters.MatchString(signature) {
		signature = typeParameters.ReplaceAllString(signature, "")
	}
	for name := range strings.SplitSeq(signature, ", ") {
		names = append(names, strings.TrimSuffix(word.FindString(name), "_type"))
	}
	return names
}

var typeParameters = regexp.MustCompile(`\([^()]*\)`)

// mismatchHint is for values that need to have one type. In CEL, each field of a schema has a type of its own, whatever its shape.
func mismatchHint(function, signature string) string {
	operands := operandTypes(signature)
	if function == operators.Conditional {
		if operands[0] != "bool" {
			return `: the condition must be a bool, as in VALUE != "" or has(FIELD)`
		}
		operands = operands[1:]
	}
	areAll := func(names ...string) bool {
		return !slices.ContainsFunc(operands, func(name string) bool { return !slices.Contains(names, name) })
	}
	alike := areAll("list") || areAll("map", "object")
	switch symbol, _ := operators.FindReverseBinaryOperator(function); {
	case (function == "orValue" || function == "hasValue") && operands[0] != "optional":
		return ": make the value optional with ?, as in a.?b"
	case len(operands) != 2:
		return ""
	case function == "orValue" && (operands[1] == "list" || operands[1] == "map" || operands[1] == "object"):
		return ": if both have the same shape, write orValue(dyn(VALUE))"
	case function == "merge" && areAll("map", "object"):
		return ": to merge values of different types, write dyn(A).merge(dyn(B))"
	case symbol == "" && function != operators.Conditional:
		return ""
	case slices.Contains(operands, "optional"):
		return ": give an alternative with VALUE.orValue(OTHER)"
	case function == operators.Conditional && alike:
		return ": if both have the same shape, write CONDITION ? dyn(A) : dyn(B)"
	case function == operators.Add && areAll("map", "object"):
		return ": to join maps, write A.merge(B)"
	case function == operators.Add && alike: // dyn(A) would compile, but a list with a schema can't take the objects of a literal
		return ": to join lists of different types, write A.map(x, dyn(x)) + B"
	case alike && (function == operators.Equals || function == operators.NotEquals):
		return ": if both have the same shape, write dyn(A) " + symbol + " dyn(B)"
	case operands[0] == operands[1]:
		return ""
	case areAll("int", "uint", "double"):
		return ": convert one value with double(VALUE) or int(VALUE)"
	case slices.Contains(operands, "string") && areAll("string", "int", "uint", "double", "bool", "bytes"):
		return ": convert one value to the other's type, as with string(VALUE) or int(VALUE)"
	default:
		return ""
	}
}
