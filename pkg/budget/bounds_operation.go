package budget

// runFails is the answer if a function returns more than a run can take.
const runFails = "the run fails"

// Operations and their runs.
var (
	Operations = define(Bound{Name: "max-operations", Of: "the number of Operations in the workspace", Default: 100, Answer: Invalid,
		advice: "Delete an unused Operation",
		Why:    "each takes memory, and can have a watch"})
	UnfinishedRuns = define(Bound{Name: "maxUnfinishedRuns", Fixed: true, Of: "the number of the Operation's unfinished runs", Default: 100, Answer: Busy,
		advice: "Wait until a run has finished, or delete one",
		Why:    "each takes memory. Requested runs count, and those triggered for one object. Further triggers wait"})
	InstanceRuns = define(Bound{Name: "maxInstanceRuns", Fixed: true, Of: "the number of an Operation's runs over all instances that are active for the same instance", Default: 10, Answer: "the next one waits",
		Why: "an instance whose Jobs are stuck must not use up the Operation's unfinished runs"})
	FinishedRuns = define(Bound{Name: "maxFinishedRuns", Fixed: true, Of: "the number of an Operation's finished runs, without their parts", Default: 3000, Answer: "the oldest is deleted",
		Why: "nothing else removes the runs of deleted instances"})
	RunObjects = define(Bound{Name: "maxRunObjects", Fixed: true, Of: "the number of objects that the run writes", Default: 100, Answer: runFails,
		advice: "Let the functions return fewer objects",
		Why:    "they are written one after the other, and listed in the run"})
	RunObjectBytes = define(Bound{Name: "maxRunObjectBytes", Fixed: true, Of: "the size of all objects that the run writes", Unit: "bytes", Default: 512 << 10, Answer: runFails,
		advice: "Let the functions return fewer or smaller objects",
		Why:    "the run stores them in etcd"})
	RunOutputBytes = define(Bound{Name: "maxRunOutputBytes", Fixed: true, Of: "the size of the run's outputs", Unit: "bytes", Default: 32 << 10, Answer: "the output is left out",
		advice: "Write large results into an object instead",
		Why:    "they stay in the history, for each instance"})
	JobReads = define(Bound{Name: "maxJobReads", Fixed: true, Of: "the number of Jobs that a waiting Operation reads in a second", Default: 50, Answer: "the next one waits",
		Why: "a run can wait for the Jobs of thousands of instances"})
)
