package knownkinds

import (
	_ "embed" // for the vocabulary
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"
)

// Meaning is what the name of a field suggests about its value, in any kind.
type Meaning string

const (
	// Outside names something that no namespace contains, such as a bucket.
	Outside Meaning = "outside"
	// Address says where to connect to.
	Address Meaning = "address"
	// Object names one of Kubernetes' own objects in the same namespace.
	Object Meaning = "object"
	// AnyKind is a reference whose name says little about the kind.
	AnyKind Meaning = "anyKind"
	// Parent names something within which other names count, such as a server.
	Parent Meaning = "parent"
	// Setting may be equal for all consumers, as a size may.
	Setting Meaning = "setting"
	// Section has only settings in it.
	Section Meaning = "section"
	// Namespaced is a kind of Kubernetes whose objects are in a namespace.
	Namespaced Meaning = "namespaced"
	// Foreign has namespaces that are not those of Kubernetes, as a metric has AWS/EC2.
	Foreign Meaning = "foreign"
	// Widening makes a switch reach other namespaces, as in allNamespaces.
	Widening Meaning = "widening"
)

//go:embed words.yaml
var vocabularyFile []byte

var vocabulary = sync.OnceValue(func() (all map[Meaning][]string) {
	if err := yaml.UnmarshalStrict(vocabularyFile, &all); err != nil {
		panic(fmt.Errorf("the built-in vocabulary of fields: %w", err))
	}
	return all
})

// Words are the parts of the name of a field or a kind, in lower case.
type Words []string

var (
	endOfAcronym = regexp.MustCompile(`([A-Z])([A-Z][a-z]{2})`)
	oneWord      = regexp.MustCompile(`[A-Z]+[a-z0-9]*|[a-z0-9]+`)
)

// WordsOf splits a name at capitals and punctuation.
func WordsOf(name string) Words {
	words := oneWord.FindAllString(endOfAcronym.ReplaceAllString(name, "$1 $2"), -1)
	for i := range words {
		words[i] = strings.ToLower(words[i])
	}
	return words
}

// Last is empty if there are no words.
func (w Words) Last() string {
	if len(w) == 0 {
		return ""
	}
	return w[len(w)-1]
}

// EndIn says whether the last word is one of the nouns, or its plural.
func (w Words) EndIn(nouns ...string) bool {
	return slices.ContainsFunc(nouns, func(noun string) bool {
		ending, found := strings.CutPrefix(w.Last(), noun)
		return found && noun != "" && slices.Contains([]string{"", "s", "es"}, ending)
	})
}

// Without removes the last word if it is one of the nouns.
func (w Words) Without(nouns ...string) Words {
	if w.EndIn(nouns...) {
		return w[:len(w)-1]
	}
	return w
}

// Mean goes by the last word, or by the last two, as in configMap.
func (w Words) Mean(meaning Meaning) bool {
	compound := Words{strings.Join(w[max(0, len(w)-2):], "")}
	return w.EndIn(vocabulary()[meaning]...) || compound.EndIn(vocabulary()[meaning]...)
}

// IsNameOf says whether the words are those of secretName or metricName, with a noun of this meaning.
func (w Words) IsNameOf(meaning Meaning) bool {
	return w.Last() == "name" && w.Without("name").Mean(meaning)
}
