package budget

// unavailable is the answer if a function can't be called now.
const unavailable = "503"

// Composition functions.
var (
	Functions = define(Bound{Name: "max-functions", Of: "Functions of the workspace", Default: 100, Answer: Invalid,
		Why: "each takes a connection and a probe every few seconds, and old versions stay while revisions name them"})
	PipelineSteps = define(Bound{Name: "max-pipeline-steps", Of: "steps of a pipeline", Default: 20, Answer: Invalid,
		Why: "they run one after the other, several times in each write; most pipelines have two or three"})
	FunctionSeconds = define(Bound{Name: "function-seconds", Of: "time for one call of a function", Unit: "seconds", Default: 5, Most: 20, Answer: unavailable,
		Why: "a write has 25 seconds and calls each step several times; rendering 300 children takes a fraction of a second"})
	FunctionCalls = define(Bound{Name: "max-function-calls", Of: "calls of a provider's functions that run at one time", Default: 8, Answer: unavailable,
		Why: "a quarter of the controller's workers. As many again wait for a slot, and more only while others keep ending"})
	FunctionBytes = define(Bound{Name: "maxFunctionBytes", Fixed: true, Of: "size of a function's request or answer", Unit: "bytes", Default: 4 << 20, Answer: Invalid,
		Why: "gRPC's default, which functions have too"})
	FunctionValues = define(Bound{Name: "maxFunctionValues", Fixed: true, Of: "keys and values in a function's answer", Default: 500_000, Answer: Invalid,
		Why: "each may take two bytes in the answer, and takes about 100 in memory"})
	FunctionRounds = define(Bound{Name: "maxFunctionRounds", Fixed: true, Of: "calls of one step until its requirements stay the same", Default: 6, Answer: Invalid,
		Why: "Crossplane's own limit"})
	FunctionRequirements = define(Bound{Name: "maxFunctionRequirements", Fixed: true, Of: "resources and schemas that a step asks for", Default: 200, Answer: Invalid,
		Why: "each is compared with all objects that the pipeline reads"})
	FunctionResults = define(Bound{Name: "maxFunctionResults", Fixed: true, Of: "results of a pipeline, and its conditions", Default: 20, Answer: "cut",
		Why: "results become warnings and events, and conditions are stored in each instance"})
	FunctionCacheBytes = define(Bound{Name: "maxFunctionCacheBytes", Fixed: true, Of: "size of all cached answers of functions", Unit: "bytes", Default: 32 << 20, Answer: "calls again",
		Why: "an answer with five children has a few kilobytes, so this holds those of several thousand instances"})
)
