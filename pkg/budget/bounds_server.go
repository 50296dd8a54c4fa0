package budget

// Requests, watches and calls at one time.
var (
	Reads = define(Bound{Name: "max-requests-inflight", Of: "reads that run at one time", Default: 400, Answer: Busy,
		Why: "that of kube-apiserver; more wait in fair queues of the consumers' workspaces"})
	Writes = define(Bound{Name: "max-mutating-requests-inflight", Of: "writes that run at one time", Default: 200, Answer: Busy,
		Why: "that of kube-apiserver; more wait for 6 seconds, in fair queues of the consumers' workspaces"})
	ReadsPerConsumer = define(Bound{Name: "max-requests-inflight-per-consumer", Of: "reads of the workspace that run at one time", Default: 100, Answer: Busy,
		Why: "a quarter of all, so that others need not wait for one consumer's reads to end"})
	WritesPerConsumer = define(Bound{Name: "max-mutating-requests-inflight-per-consumer", Of: "writes of the workspace that run at one time", Default: 50, Answer: Busy,
		Why: "a quarter of all: writes wait for other API servers, and a slow one must not take every slot"})
	BodySeconds = define(Bound{Name: "bodyTime", Fixed: true, Of: "time for the body of the request to arrive", Unit: "seconds", Default: 10, Answer: Slow,
		Why: "the largest instance at 80 kB/s; of the 50 seconds that a request has, it leaves a write 25 to be composed and some to wait"})
	BodyBytes = define(Bound{Name: "maxBodyBytes", Fixed: true, Of: "size of the bodies of all requests, of which a workspace has a quarter", Unit: "bytes", Default: 128 << 20, Answer: Busy,
		Why: "some 170 of the largest instances at one time; a request without a body counts for nothing, any other for 64 KiB more than its body"})
	WatchesPerConsumer = define(Bound{Name: "max-watches-per-consumer", Of: "watches of the workspace", Default: 100, Answer: Busy,
		Why: "each is some 50 KiB, but up to 1.6 MiB while its client doesn't read the event of one of the largest instances: 160 MiB"})
	WatchesPerShard = define(Bound{Name: "max-watches-per-shard", Of: "watches that reach this replica through the workspace's shard", Default: 400, Answer: Busy,
		Why: "a shard of kcp v0.32 runs 600 requests at one time and rejects all others, and counts a watch that it passes on for as long as that lasts. A workspace gets another one while it has fewer than are left"})
	CPUSeconds = define(Bound{Name: "maxCPUWait", Fixed: true, Of: "time to wait for a CPU slot", Unit: "seconds", Default: 5, Answer: Busy,
		Why: "work that takes more than a few milliseconds of a core waits in fair queues of the workspaces: time for some hundred others, while the request has time left"})
	CallsPerPlane = define(Bound{Name: "max-calls-per-plane", Of: "calls in flight to the plane", Default: 64, Answer: Busy,
		Why: "below the 100 streams that an API server allows on one HTTP/2 connection"})
	CallsPerConsumer = define(Bound{Name: "max-calls-per-plane-and-consumer", Of: "calls in flight to the plane for one workspace", Default: 32, Answer: Busy,
		Why: "half of a plane's, so that one large instance doesn't delay the others"})
)

// Messages.
var (
	MessageBytes = define(Bound{Name: "maxMessageBytes", Fixed: true, Of: "size of a message", Unit: "bytes", Default: 4 << 10, Answer: "cut",
		Why: "enough to act on; messages quote invalid values, which may be a megabyte"})
	Causes = define(Bound{Name: "maxCauses", Fixed: true, Of: "causes of a rejection", Default: 100, Answer: "cut",
		Why: "people read them; all elements of a long list may be invalid"})
)
