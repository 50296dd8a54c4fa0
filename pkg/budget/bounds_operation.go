package budget

// runFails is the answer if a function returns more than a run can take.
const runFails = "the run fails"

// Operations and their runs.
var (
	Operations = define(Bound{Name: "max-operations", Of: "Operations of the workspace", Default: 100, Answer: Invalid,
		Why: "each has a goroutine, and may have a watch"})
	UnfinishedRuns = define(Bound{Name: "maxUnfinishedRuns", Fixed: true, Of: "unfinished runs of an Operation that were requested, or triggered for one object", Default: 100, Answer: Busy,
		Why: "each has a goroutine. Further triggers wait"})
	InstanceRuns = define(Bound{Name: "maxInstanceRuns", Fixed: true, Of: "runs over all instances that are active for one of them", Default: 10, Answer: "the next waits",
		Why: "an instance whose Jobs are stuck must not use up the Operation's unfinished runs"})
	FinishedRuns = define(Bound{Name: "maxFinishedRuns", Fixed: true, Of: "finished runs of an Operation, without their parts", Default: 3000, Answer: "the oldest goes",
		Why: "the runs of deleted instances leave the history only by this bound"})
	RunObjects = define(Bound{Name: "maxRunObjects", Fixed: true, Of: "objects that a run writes", Default: 100, Answer: runFails,
		Why: "they are written one after the other, and listed in the run"})
	RunObjectBytes = define(Bound{Name: "maxRunObjectBytes", Fixed: true, Of: "size of all objects that a run writes", Unit: "bytes", Default: 512 << 10, Answer: runFails,
		Why: "the run stores them, and etcd needs room for base64 and for the rest of it"})
	RunOutputBytes = define(Bound{Name: "maxRunOutputBytes", Fixed: true, Of: "size of a run's outputs", Unit: "bytes", Default: 32 << 10, Answer: "dropped",
		Why: "they stay in the history, for each instance"})
	JobReads = define(Bound{Name: "maxJobReads", Fixed: true, Of: "reads in a second of the Jobs that an Operation waits for", Default: 50, Answer: "the next waits",
		Why: "a run may wait for a Job of each of thousands of instances"})
)
