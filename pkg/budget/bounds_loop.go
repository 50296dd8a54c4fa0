package budget

// Bounds of the controller of instances. A pass is one reconciliation of an instance.
var (
	Passes = define(Bound{Name: "maxPassesPerConsumer", Fixed: true, Of: "the number of concurrent reconciliations for one consumer", Default: 8, Answer: "the next one waits",
		Why: "it is a quarter of the controller's workers, so that one slow workspace cannot take them all"})
	BackgroundPasses = define(Bound{Name: "maxBackgroundPassesPerConsumer", Fixed: true, Of: "the number of concurrent background reconciliations for one consumer", Default: 4, Answer: "the next one waits",
		Why: "it leaves half of an API's share to its other consumers. Background work follows an edit of the blueprint, a change of a referenced object, a failure or a resync"})
	BackgroundPassesPerExport = define(Bound{Name: "maxBackgroundPassesPerExport", Fixed: true, Of: "the number of concurrent background reconciliations for one API", Default: 8, Answer: "the next one waits",
		Why: "it is a quarter of the controller's workers, and an edit of a blueprint affects all its instances"})
	ReadPause = define(Bound{Name: "readPause", Fixed: true, Of: "the minimum time between reconciliations for changes of a referenced object", Unit: "seconds", Default: 1, Answer: "the next one waits",
		Why: "an object that many instances read can change many times a second. The first change is handled at once"})
)
