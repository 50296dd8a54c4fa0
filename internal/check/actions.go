package check

// actions say what to do about a problem. krop repairs most of them by itself, so what stays has a reason.
var actions = map[Problem]string{
	Lost:          "krop writes it again while it runs; if not, see the instance's conditions",
	Replaced:      "krop takes back a restored child while it runs; if not, see the instance's conditions, or delete the other object if nobody needs it",
	Unowned:       "krop repairs it while it runs; if not, see the instance's conditions",
	Orphaned:      "apply its instance again to take it back, delete it if nobody needs it, or remove its labels krop.opendefense.cloud/* to keep it",
	Stale:         "krop updates it while it runs; if not, see krop's log",
	Held:          "have its blueprint and the instance applied in their latest versions; or confirm the older state as the instance's conditions say",
	NotServed:     "restart krop, and report this with krop's log",
	NoBlueprint:   "apply the blueprint again; delete it afterwards if nobody needs it",
	NoBinding:     "bind the API again to keep it; krop deletes it or lists it in krop orphans while it runs; if not, see its finalizers and krop's log",
	NoNamespace:   "to keep it, create the namespace again and set the annotation take-back; krop lists it in krop orphans while it runs; if not, see krop's log",
	NoExport:      "krop publishes it again while it runs; if not, see the blueprint's conditions",
	NoFunction:    "apply the Function again; until then, krop neither changes nor repairs produced children",
	MissingClaim:  "krop corrects the export while it runs; if not, see the blueprint's conditions",
	UnneededClaim: "krop corrects the export while it runs; if not, see the blueprint's conditions",
	Unreadable:    "restore it from a backup of krop's etcd",
}
