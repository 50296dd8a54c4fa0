package budget

// Requests, watches and calls at one time.
var (
	Reads = define(Bound{Name: "max-requests-inflight", Of: "the number of concurrent reads", Default: 400, Answer: Busy,
		advice: tryLater,
		Why:    "kube-apiserver has the same limit. Further reads first wait in a queue for each workspace"})
	Writes = define(Bound{Name: "max-mutating-requests-inflight", Of: "the number of concurrent writes", Default: 200, Answer: Busy,
		advice: tryLater,
		Why:    "kube-apiserver has the same limit. Further writes first wait for up to 6 seconds, in a queue for each workspace"})
	ReadsPerConsumer = define(Bound{Name: "max-requests-inflight-per-consumer", Of: "the number of the workspace's concurrent reads", Default: 100, Answer: Busy,
		advice: tryLater,
		Why:    "it is a quarter of all reads, so that one consumer cannot delay the others"})
	WritesPerConsumer = define(Bound{Name: "max-mutating-requests-inflight-per-consumer", Of: "the number of the workspace's concurrent writes", Default: 50, Answer: Busy,
		advice: tryLater,
		Why:    "it is a quarter of all writes, so that one slow workspace cannot delay the others"})
	BodySeconds = define(Bound{Name: "bodyTime", Fixed: true, Of: "the time to receive the request's body", Unit: "seconds", Default: 10, Answer: Slow,
		advice: "Check your connection, and try again",
		Why:    "the largest instance arrives in that time at 80 kB/s"})
	BodyBytes = define(Bound{Name: "maxBodyBytes", Fixed: true, Of: "the memory for the bodies of concurrent requests", Unit: "bytes", Default: 128 << 20, Answer: Busy,
		advice: tryLater,
		Why:    "it holds about 170 of the largest instances. One workspace can use a quarter, and each body counts 64 KiB extra"})
	WatchesPerConsumer = define(Bound{Name: "max-watches-per-consumer", Of: "the number of the workspace's forwarded watches", Default: 100, Answer: Busy,
		advice: "Close some watches",
		Why:    "each takes about 50 KiB, and up to 1.6 MiB while its client does not read"})
	WatchesPerShard = define(Bound{Name: "max-watches-per-shard", Of: "the number of watches from the workspace's shard to one replica", Default: 400, Answer: Busy,
		advice: "Close some watches",
		Why:    "a shard of kcp v0.32 serves 600 requests at once, including these watches. A workspace gets another watch only while it has fewer than are left"})
	DirectWatchesPerConsumer = define(Bound{Name: "max-direct-watches-per-consumer", Of: "the number of the workspace's redirected and direct watches", Default: 1000, Answer: Busy,
		advice: "Close some watches",
		Why:    "they cost the shard nothing, but take memory as forwarded watches do"})
	DirectWatches = define(Bound{Name: "max-direct-watches", Of: "the number of redirected and direct watches on one replica", Default: 10_000, Answer: Busy,
		advice: "Close some watches",
		Why:    "they take about 500 MiB. A workspace gets another watch only while it has fewer than are left"})
	RequestsPerShard = define(Bound{Name: "max-requests-per-shard", Of: "the number of requests, forwarded watches and calls of all replicas on one shard", Default: 500, Answer: Busy,
		advice: tryLater,
		Why:    "a shard of kcp v0.32 serves 600 requests at once, and its other users need some. Workspaces that hold the most are rejected first"})
	CPUSeconds = define(Bound{Name: "maxCPUWait", Fixed: true, Of: "the time to wait for a free CPU", Unit: "seconds", Default: 5, Answer: Busy,
		advice: tryLater,
		Why:    "workspaces take turns at expensive work, and a few hundred turns fit into that time"})
	CallsPerPlane = define(Bound{Name: "max-calls-per-plane", Of: "the number of concurrent calls to the plane", Default: 64, Answer: Busy,
		advice: tryLater,
		Why:    "an API server allows 100 streams on one HTTP/2 connection"})
	CallsPerConsumer = define(Bound{Name: "max-calls-per-plane-and-consumer", Of: "the number of the workspace's concurrent calls to the plane", Default: 32, Answer: Busy,
		advice: tryLater,
		Why:    "it is half of a plane's calls, so that one large instance cannot delay the others. If it is set, even to its default, it also replaces the lower limit for calls in the consumer's own workspace"})
)

// Messages.
var (
	MessageBytes = define(Bound{Name: "maxMessageBytes", Fixed: true, Of: "the size of a message", Unit: "bytes", Default: 4 << 10, Answer: "the rest is left out",
		Why: "messages quote invalid values, which can have a megabyte"})
	Causes = define(Bound{Name: "maxCauses", Fixed: true, Of: "the number of causes in a rejection", Default: 100, Answer: "the rest is left out",
		Why: "all elements of a long list can be invalid"})
)
