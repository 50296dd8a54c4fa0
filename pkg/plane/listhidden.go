package plane

import (
	"encoding/json"
	"fmt"
	"io"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
)

// minHidingPage is the least size of a page that may have hidden objects. With a low limit, few of them would take a request each.
const minHidingPage = 500

// pageFilter drops the hidden objects of a page as they arrive, so that it holds one of them at most.
type pageFilter struct {
	decoder *json.Decoder
	hides   func(metav1.Object) bool
	// room is how many more bytes of objects it may keep.
	room  int
	items []json.RawMessage
}

// withoutHidden reads a page. Once its visible objects are larger than room, it returns only those that it has so far.
func withoutHidden(body io.Reader, hides func(metav1.Object) bool, room int) ([]byte, error) {
	f := &pageFilter{decoder: json.NewDecoder(body), hides: hides, room: room, items: []json.RawMessage{}}
	fields, err := f.readPage()
	if err != nil {
		return nil, fmt.Errorf("decoding a list: %w", err)
	}
	if fields["items"], err = json.Marshal(f.items); err != nil {
		return nil, err
	}
	return json.Marshal(fields)
}

// readPage returns the fields beside the items.
func (f *pageFilter) readPage() (map[string]json.RawMessage, error) {
	fields := map[string]json.RawMessage{}
	if err := f.expect('{'); err != nil {
		return nil, err
	}
	for f.decoder.More() {
		key, err := f.decoder.Token()
		if err != nil {
			return nil, err
		}
		var value json.RawMessage
		if key == "items" {
			err = f.readItems()
		} else {
			err = f.decoder.Decode(&value)
		}
		if err != nil || f.room < 0 {
			return fields, err
		}
		fields[fmt.Sprint(key)] = value
	}
	return fields, f.expect('}')
}

func (f *pageFilter) readItems() error {
	switch start, err := f.decoder.Token(); {
	case err != nil, start == nil: // null is an empty list
		return err
	case start != json.Delim('['):
		return fmt.Errorf("found %v in place of the items", start)
	}
	for f.decoder.More() {
		if err := f.readItem(); err != nil || f.room < 0 {
			return err
		}
	}
	return f.expect(']')
}

func (f *pageFilter) readItem() error {
	var item json.RawMessage
	if err := f.decoder.Decode(&item); err != nil {
		return err
	}
	// Unlike encoding/json, this minds the case. Otherwise a custom resource's field "Metadata" could replace its marks.
	var object metav1.PartialObjectMetadata
	if err := utiljson.Unmarshal(item, &object); err != nil {
		return err
	}
	if !f.hides(&object) {
		f.items = append(f.items, item)
		f.room -= len(item)
	}
	return nil
}

// expect fails for an answer that has broken off, whose missing objects must not count as absent.
func (f *pageFilter) expect(wanted json.Delim) error {
	token, err := f.decoder.Token()
	if err == nil && token != wanted {
		return fmt.Errorf("found %v in place of %v", token, wanted)
	}
	return err
}
