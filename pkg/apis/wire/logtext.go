package wire

// MaxLogBytes bounds an answer, which krop holds in memory. It is about the size of a large object.
const MaxLogBytes = 1 << 20
