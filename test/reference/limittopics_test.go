package reference

import "go.opendefense.cloud/krop/pkg/budget"

const (
	leftOut    = "the rest is left out"
	callFails  = "the call fails"
	isRejected = "it is rejected"
)

var topics = []topic{
	{"Instances", "bounds_instance.go", []constant{
		{"pkg/engine/kro", "maxConditions", "number of conditions that one expression returns", "", "the expression fails"},
		{"pkg/engine/kro", "maxReads", "number of entries in a child's `dependsOn`", "", leftOut},
		{"pkg/engine", "maxMessage", "size of a child's message in the status", "bytes", leftOut},
		{"pkg/engine", "maxRunResult", "size of the status that is kept of a finished `RunOnce` child", "bytes", leftOut},
		{"pkg/registry/instance", "maxQuotas", "number of ResourceQuotas in the instance's namespace", "", "the write is rejected"},
		{"pkg/gc", "maxReports", "number of Orphans for objects without an instance in a consumer's workspace, for each API", "", leftOut},
		{"internal/kinds/released", "maxRecords", "number of ReleasedChildren of one consumer, for each provider", "", "further data is released without one"},
	}},
	{"Blueprints and Hosts", "bounds_blueprint.go", []constant{
		{"pkg/engine/kro", "maxGeneratedKeys", "number of generated keys in a Secret", "", budget.Invalid},
		{"pkg/engine/kro", "maxGeneratedLength", "length of a generated value", "", budget.Invalid},
		{"pkg/engine/kro", "maxPatterns", "number of patterns in `produced.keys`", "", budget.Invalid},
		{"pkg/registry/blueprint", "historyLimit", "number of unused revisions that an instance can still choose", "", "older ones cannot be chosen"},
		{"pkg/registry/blueprint", "historyReserve", "number of older unused revisions that are still stored", "", "the oldest is deleted"},
	}},
	{"Connections to Hosts", "", []constant{
		{"pkg/transport/remote", "maxKubeconfigBytes", "size of the kubeconfig of a Host or a Connection", "bytes", "it is not ready"},
		{"internal/kinds/hosts/hostaccess", "probeTimeout", "time for a Host to answer a probe", "seconds", "it is not ready"},
		{"internal/kinds/hosts/hostaccess", "maxObjectBytes", "size of a Host's answer for one object", "bytes", callFails},
		{"internal/kinds/hosts/hostaccess", "maxListBytes", "size of a Host's answer for the list of one kind", "bytes", callFails},
	}},
	{"Functions", "bounds_function.go", []constant{
		{"pkg/engine", "maxKey", "length of the key under which a function returns an object", "bytes", budget.Invalid},
		{"pkg/compose", "maxCalls", "number of pipeline runs until the answer stops changing, plus one for each resource", "", "the pipeline fails"},
		{"pkg/compose", "MinTTL", "minimum time until a pipeline runs again because its `ttl` has ended", "seconds", "the next one waits"},
		{"internal/kinds/functions/functionclient", "maxTTL", "time for which an answer is cached", "seconds", "the function is called again"},
	}},
	{"Operations", "bounds_operation.go", nil},
	{"Packages in a workspace", "bounds_package.go", nil},
	{"Packages in a registry", "bounds_artifact.go", []constant{
		{"internal/kinds/packages/artifact", "maxDescription", "length of a package's description", "", isRejected},
		{"internal/kinds/packages/artifact", "maxVersionLength", "length of a version or a range", "", isRejected},
		{"internal/kinds/packages/artifact", "maxKeys", "number of public keys", "", "they are rejected"},
		{"internal/kinds/packages/artifact", "answerTimeout", "time until a registry begins to answer", "seconds", callFails},
		{"internal/kinds/packages/artifact", "maxRetries", "number of retries after a registry answers 429", "", callFails},
		{"internal/kinds/packages/artifact", "maxRetryTime", "time that a command waits for these retries", "seconds", callFails},
		{"pkg/message/quote", "MaxLength", "length of a registry's or a proxy's reason in an error", "", leftOut},
	}},
	{"Admission", "", []constant{
		{"pkg/registry/policy", "maxRules", "number of policies and webhooks in the workspace", "", "`AdmissionEnforced` is False"},
		{"pkg/registry/policy", "maxListBytes", "size of all policies, bindings or webhook configurations of one kind", "bytes", "`AdmissionEnforced` is False"},
		{"pkg/registry/policy", "maxAnswerBytes", "size of a webhook's answer", "bytes", callFails},
		{"pkg/registry/policy", "policyTimeout", "time for all policies of one phase, including the wait for a CPU", "seconds", "504"},
	}},
	{"Requests and watches", "bounds_server.go", []constant{
		{"pkg/budget/seats", "defaultWindow", "number of concurrent calls in a consumer's own workspace, unless --max-calls-per-plane-and-consumer is set", "", budget.Busy},
		{"pkg/compose/rejection", "MaxCauses", "number of children's errors in a rejection", "", leftOut},
		{"pkg/apiserver", "maxWaiting", "number of the workspace's waiting reads, and of its waiting writes", "", budget.Busy},
		{"pkg/apiserver", "requestTimeout", "time for a request other than a watch", "seconds", "504"},
		{"pkg/plane", "callTimeout", "time for one call to the API server of a child", "seconds", callFails},
	}},
	{"Logs of an instance", "", []constant{
		{"pkg/apis/wire", "MaxLogLines", "number of lines of one container", "", "400"},
		{"pkg/apis/wire", "MaxLogBytes", "size of an answer", "bytes", "older lines are left out"},
		{"pkg/workload/podlog", "maxReadBytes", "size of the requested lines of one container", "bytes", "the container is left out"},
		{"pkg/workload/exposed", "maxChildren", "number of children, also for a session or a run", "", leftOut},
		{"pkg/workload/exposed", "maxNested", "number of nested instances, also for a session or a run", "", leftOut},
		{"pkg/workload/podlog", "maxPods", "number of Pods", "", leftOut},
		{"pkg/workload/podlog", "maxContainers", "number of containers", "", leftOut},
		{"pkg/workload/podlog", "containerTimeout", "time to read one container's log", "seconds", "the container is left out"},
		{"pkg/workload/podlog", "requestTimeout", "time to read all logs", "seconds", leftOut},
		{"pkg/workload/podlog", "maxRequests", "number of concurrent requests for logs", "", budget.Busy},
		{"pkg/workload/podlog", "maxRequestsPerConsumer", "number of the workspace's concurrent requests for logs", "", budget.Busy},
		{"pkg/workload/podlog", "maxFollowed", "number of containers whose logs a replica follows", "", budget.Busy},
		{"pkg/workload/podlog", "maxFollowedPerConsumer", "number of these for one workspace", "", budget.Busy},
		{"pkg/workload/podlog", "maxLineBytes", "size of a followed line", "bytes", "it is split"},
	}},
	{"Sessions", "", []constant{
		{"pkg/workload/session", "maxSessions", "number of commands and forwarded connections at a replica", "", budget.Busy},
		{"pkg/workload/session", "maxSessionsPerConsumer", "number of these for one workspace", "", budget.Busy},
		{"pkg/workload/session", "openTimeout", "time to find the Pod and connect to it", "seconds", "503"},
		{"pkg/workload/session", "idleTimeout", "time without data, also for followed logs", "seconds", "the session ends"},
		{"pkg/workload/session", "maxAge", "duration of a session, also for followed logs", "seconds", "the session ends"},
		{"pkg/transport/channel", "maxMessageBytes", "size of one message of a WebSocket", "bytes", "the session ends"},
	}},
	{"Reconciliation", "bounds_loop.go", nil},
	{"Commands and the agent", "", []constant{
		{"internal/manifest", "MaxFileBytes", "size of a file, or of standard input, that a command reads", "bytes", "the command fails"},
		{"internal/agent", "admissionTimeout", "time for the agent to check a write with the workspace", "seconds", "the write is not checked"},
	}},
}
