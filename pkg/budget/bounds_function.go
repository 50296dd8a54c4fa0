package budget

// unavailable is the answer if a function can't be called now.
const unavailable = "503"

// Composition functions.
var (
	Functions = define(Bound{Name: "max-functions", Of: "the number of Functions in the workspace", Default: 100, Answer: Invalid,
		advice: "Delete an unused Function",
		Why:    "each takes a connection and a probe every few seconds, and old versions stay while revisions name them"})
	PipelineSteps = define(Bound{Name: "max-pipeline-steps", Of: "the number of steps in the pipeline", Default: 20, Answer: Invalid,
		advice: "Use fewer steps",
		Why:    "steps run in sequence, several times in each write. Most pipelines have two or three"})
	FunctionSeconds = define(Bound{Name: "function-seconds", Of: "the time for one call of a function", Unit: "seconds", Default: 5, Most: 20, Answer: unavailable,
		advice: "Make the function faster",
		Why:    "a write has 25 seconds, and calls each step several times"})
	FunctionCalls = define(Bound{Name: "max-function-calls", Of: "the number of concurrent calls of the provider's functions", Default: 8, Answer: unavailable,
		advice: tryLater,
		Why:    "it is a quarter of the controller's workers. As many calls can wait, and more while others keep ending. Operations have a second pool of this size"})
	FunctionBytes = define(Bound{Name: "maxFunctionBytes", Fixed: true, Of: "the size of the function's request or answer", Unit: "bytes", Default: 4 << 20, Answer: Invalid,
		advice: "Let the step read and return less",
		Why:    "it is gRPC's default, which functions have too"})
	FunctionValues = define(Bound{Name: "maxFunctionValues", Fixed: true, Of: "the number of keys and values in the function's answer", Default: 500_000, Answer: Invalid,
		advice: "Let the step return less",
		Why:    "each takes about 100 bytes of memory"})
	FunctionRounds = define(Bound{Name: "maxFunctionRounds", Fixed: true, Of: "the number of calls until the step's requirements stop changing", Default: 6, Answer: Invalid,
		advice: "Let the function ask for all resources at once",
		Why:    "Crossplane has the same limit"})
	FunctionRequirements = define(Bound{Name: "maxFunctionRequirements", Fixed: true, Of: "the number of resources and schemas that the step asks for", Default: 200, Answer: Invalid,
		advice: "Select resources by label instead of by name",
		Why:    "each is compared with all objects that the pipeline reads"})
	FunctionResults = define(Bound{Name: "maxFunctionResults", Fixed: true, Of: "the number of results or conditions of a pipeline", Default: 20, Answer: "the rest is left out",
		Why: "results become warnings and events, and conditions are stored in each instance"})
	FunctionCacheBytes = define(Bound{Name: "maxFunctionCacheBytes", Fixed: true, Of: "the size of all cached answers of functions", Unit: "bytes", Default: 32 << 20, Answer: "functions are called again",
		Why: "it holds the answers for several thousand instances with five children each"})
)
