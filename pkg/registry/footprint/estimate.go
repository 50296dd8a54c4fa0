package footprint

import "math/bits"

// The sizes of Go's values on a 64-bit machine, in bytes. A test compares the estimate with the real heap.
const (
	// objectBytes is for an object's entries in the watch cache, in indexes and in queues.
	objectBytes = 1 << 10
	mapBytes    = 48
	// A map that isn't empty has room for at least groupSlots fields, which takes groupBytes.
	groupSlots, groupBytes = 8, 288
	// slotBytes is for a field of a larger map.
	slotBytes  = 40
	sliceBytes = 24
	// A slice doubles until it has doublingElements, and grows by less from then on.
	doublingElements = 512
	// pairBytes is the size of an interface and of a string's header, and the step of small allocations.
	pairBytes = 16
)

// estimate is the memory that an object in compact JSON takes once it is decoded. It decodes nothing, and accepts invalid text.
func estimate(text []byte) int64 {
	total := objectBytes
	// members counts those of the innermost open map or list, and outer those of the others.
	members, outer := 0, make([]int, 0, 32)
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			end := EndOfString(text, i)
			isKey := end+1 < len(text) && text[end+1] == ':'
			total += stringCost(end-i-1, isKey)
			i = end
		case '{', '[':
			outer, members = append(outer, members), 1
		case ',':
			members++
		case '}', ']':
			if len(outer) == 0 {
				continue
			}
			if text[i-1] == '{' || text[i-1] == '[' {
				members = 0
			}
			if text[i] == '}' {
				total += mapCost(members)
			} else {
				total += listCost(members)
			}
			members, outer = outer[len(outer)-1], outer[:len(outer)-1]
		default:
			if i > 0 && isDigit(text[i]) && !isDigit(text[i-1]) {
				total += pairBytes
			}
		}
	}
	return int64(total)
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// EndOfString is where the JSON string ends that begins at start.
func EndOfString(text []byte, start int) int {
	for i := start + 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i
		}
	}
	return len(text)
}

// stringCost includes what the allocator wastes, which is up to a quarter.
func stringCost(length int, isKey bool) int {
	cost := max(length+length/4, (length+pairBytes-1)/pairBytes*pairBytes)
	if isKey {
		return cost
	}
	return cost + pairBytes
}

func mapCost(fields int) int {
	switch {
	case fields == 0:
		return mapBytes
	case fields <= groupSlots:
		return mapBytes + groupBytes
	default: // it doubles when seven of eight slots are used
		return mapBytes + slotBytes*powerOfTwo((fields*8+6)/7)
	}
}

func listCost(elements int) int {
	switch {
	case elements == 0:
		return sliceBytes
	case elements <= doublingElements:
		return sliceBytes + pairBytes*powerOfTwo(elements)
	default:
		return sliceBytes + pairBytes*(elements+elements/2+doublingElements)
	}
}

// powerOfTwo rounds a positive number up.
func powerOfTwo(n int) int { return 1 << bits.Len(uint(n-1)) }
