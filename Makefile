# krop's commands. They need Go, make, git and a C compiler; make test-e2e also needs Chromium, and make verify Node and shellcheck.

.DEFAULT_GOAL := help
.SUFFIXES:

# Where the playground keeps its data, and the first of the ports that it takes.
PLAYGROUND_DIR ?= .playground
PLAYGROUND_PORT ?= 6443

# TOPOLOGY=sharded gives make playground and make chaos a kcp with two shards.
topology = $(if $(TOPOLOGY),--topology="$(TOPOLOGY)")

MODULE := go.opendefense.cloud/krop

# Every build has the flags of hack/goflags. The caller's own come last, and so decide.
common-flags := $(shell grep '^-' hack/goflags)
export GOFLAGS := $(common-flags) $(filter-out $(common-flags),$(shell go env GOFLAGS))

# ./... ends at a nested module. A pattern of import paths covers all modules of go.work.
import-paths = $(patsubst ./%,$(MODULE)/%,$(patsubst %/,%,$(1)))
list = $(shell go list -e -find $(call import-paths,$(1)))

# named keeps those import paths that the caller's PACKAGES covers, or all without it.
packages-are-named := $(filter-out undefined,$(origin PACKAGES))
named-packages := $(if $(packages-are-named),$(call list,$(PACKAGES)))
misspelt := $(strip $(foreach pattern,$(PACKAGES),$(if $(shell go list -e -find -f '{{.Dir}}' $(call import-paths,$(pattern))),,$(pattern))))
$(if $(misspelt),$(error no package matches $(misspelt): write folders as ./test/hosts))
named = $(if $(packages-are-named),$(filter $(named-packages),$(1)),$(1))

# with-tests lists the folders that have a test whose name begins so.
with-tests = $(sort $(addprefix ./,$(dir $(shell git grep --untracked -l '^func $(1)' -- '*_test.go'))))

# Long topologies and soak runs, for make test-long.
LONG_PACKAGES ?= ./test/shards ./test/chaos ./test/connections ./test/images

# Tests of other packages that only make test-long runs.
LONG_TESTS := ^TestLong
LONG_TESTS_IN ?= $(call with-tests,TestLong)

# The tests of test/node that make test-long runs at its end, unless its packages or tests are named.
long-is-narrowed := $(packages-are-named)$(filter-out file,$(origin LONG_PACKAGES) $(origin LONG_TESTS_IN) $(origin LONG_TESTS))
export LONG_NODE_TESTS ?= $(if $(long-is-narrowed),,ArgoCD|OpenTofu)

# make test-long runs so many packages at once. Those with many tests begin first, so that no core is idle at the end.
LONG_JOBS ?= 2
long-packages = $(call named,$(call import-paths,$(LONG_PACKAGES)))
long-others = $(filter-out $(long-packages),$(call named,$(call import-paths,$(LONG_TESTS_IN))))
long-first = $(filter %/integration %/absence %/agent %/upgrade,$(long-others))
long-pattern = $(if $(filter file,$(origin LONG_TESTS)),.,$(LONG_TESTS))
long-parts = $(long-first:%=%=$(LONG_TESTS)) $(long-packages:%=%=$(long-pattern)) $(patsubst %,%=$(LONG_TESTS),$(filter-out $(long-first),$(long-others)))

# The packages of make test-e2e. Those that take longest begin first, so that the others run beside them. After those, suites whose
# tests run one by one alternate with suites that can use the idle core.
E2E_PACKAGES ?= $(addprefix ./test/,integration/... composites hosts upgrade production agent absence functions/... setup \
	shipping tutorials offerings packages testbed registries crossplane browser monitoring) ./hack/image

# Tests of other packages that only make test-e2e runs.
E2E_TESTS := ^TestEndToEnd
E2E_TESTS_IN ?= $(call with-tests,TestEndToEnd)

# E2E_PART selects one of the parts of .ci/run. The last has all that the others leave, so a new suite is never left out.
part-integration = $(filter $(MODULE)/test/integration,$(1))
part-features = $(filter $(addprefix $(MODULE)/test/,composites hosts agent functions functions/% shipping offerings),$(1))
part-rest = $(filter-out $(part-integration) $(part-features),$(1))
in-part = $(if $(E2E_PART),$(part-$(E2E_PART)),$(1))
e2e-suites = $(call in-part,$(call named,$(call list,$(E2E_PACKAGES))))
e2e-others = $(call in-part,$(call named,$(call import-paths,$(E2E_TESTS_IN))))

# make test runs all other packages but that of make test-node, so a new one is never left out. It runs the end-to-end tests too of those that PACKAGES names.
PACKAGES ?= $(filter-out $(call list,$(E2E_PACKAGES) $(LONG_PACKAGES) ./test/node),$(call list,./test/internal/... ./pkg/... ./...))
needs-servers = $(if $(packages-are-named),$(filter-out $(UNIT_PACKAGES),$(named-packages)),yes)
needs-all-servers = $(and $(packages-are-named),$(call named,$(call list,$(E2E_PACKAGES) $(E2E_TESTS_IN) $(LONG_PACKAGES))))

# The one limit on parallel tests: so many packages at once, with so many tests each. Tests mostly wait for servers, so it does not
# follow the number of cores. A third test bed overloads two cores, but few packages of make test have one. Vetting is for make verify.
packages-at-once := 2
TEST_FLAGS ?= -p $(packages-at-once) -parallel 4 -timeout 70m -vet=off
# A large suite that runs alone has room for a second test bed.
groups-at-once = $(if $(word 2,$(e2e-suites)),1,$(packages-at-once))

# Packages of the product's module whose tests start no kcp and no kube-apiserver.
UNIT_PACKAGES = $(shell go list -f '{{.ImportPath}} {{.Imports}}{{.TestImports}}{{.XTestImports}}' ./... | \
	grep -v -e 'test/testbed[] ]' -e 'plane/planetest' -e 'internal/fixture' | cut -d' ' -f1)

# A file that keeps the events of go test -json, with the duration of each test.
export REPORT ?=

# A folder for the counters of the product's coverage, in tests and in krop's own processes. make test-coverage sets it.
export COVERAGE ?=
cover-flags = $(if $(COVERAGE),$(cover-product))
cover-product := -covermode=atomic -coverpkg=$(MODULE)/cmd/krop,$(MODULE)/internal/...,$(MODULE)/pkg/... $(filter -tags=%,$(common-flags)),coverage

# How long make fuzz runs each fuzzer. FUZZ selects some, by a pattern for the name or the file.
FUZZ_TIME ?= 5m

# RACE=1 builds krop and tests with the race detector.
race = $(filter 1,$(RACE))

# How long make chaos plays. SEED repeats what a run did, and SKIP leaves out some of it, by name.
MINUTES ?= 5

# Go's compiler spends a fifth of its time on collecting garbage. Its processes are short, and may use memory instead.
compiling := build demo-binaries apiserver-binary kcp-binaries host-binaries function-binaries registry-binary operator-binaries etcd-binary node-images verify-vet
$(compiling): export GOGC = off
$(compiling): export GOMEMLIMIT = 2GiB

# hack/site has no Go of ours, but its node_modules have some.
SOURCES := cmd examples $(filter-out hack/site hack/goflags %.md %.sh %.mod %.sum %.txt,$(wildcard hack/*)) internal manifests pkg schemas test

# The tests of test/upgrade that make verify runs, and that make test-e2e therefore leaves out.
PROMISES := ^TestPromised

##@ Try it

demo: build demo-binaries playground-binary ## Start a real kcp and krop, play the story of a provider and its consumers, stop everything
	@hack/progress.sh "Compiling the demo" go build -o bin/krop-demo ./test/demo
	@exec bin/krop-demo

playground: build kcp-binaries playground-binary host-binaries $(if $(filter 1,$(FUNCTIONS)),function-binaries registry-binary) $(if $(filter 1,$(OPERATORS)),operator-binaries) ## Start kcp, krop and a host cluster, and stay until Ctrl-C; kubeconfigs are in $PLAYGROUND_DIR (.playground); CLUSTER=1 adds a connected cluster, FUNCTIONS=1 two composition functions and a registry, OPERATORS=1 cert-manager, a stand-in for CloudNativePG and a Crossplane provider
	@exec bin/krop-playground run --end-with-parent --dir "$(PLAYGROUND_DIR)" --port "$(PLAYGROUND_PORT)" $(topology) $(if $(filter 1,$(CLUSTER)),--cluster) $(if $(filter 1,$(FUNCTIONS)),--functions) $(if $(filter 1,$(OPERATORS)),--operators)

playground-clean: ## Forget the data of the playground
	@go run ./cmd/krop-playground clean --dir "$(PLAYGROUND_DIR)"

##@ Build

build: ## Build bin/krop, and link it as a plugin of kubectl
	@hack/progress.sh "Compiling krop" go build $(if $(race),-race) $(cover-flags) -ldflags="-X go.opendefense.cloud/krop/pkg/version.stamp=$$(hack/stamp.sh)" -o bin/krop ./cmd/krop
	@ln -sf krop bin/kubectl-krop
	@ln -sf krop bin/kubectl_complete-krop

playground-binary:
	@hack/progress.sh "Compiling the playground" go build -o bin/krop-playground ./cmd/krop-playground

ui: ui/node_modules ## Build the page of krop ui from ui/ with npm (Node 26); the result is committed, so that go build needs no Node
	@cd ui && npm run build

docs: hack/site/node_modules ## Check the links of all Markdown, and build the manual as a site into bin/docs, with npm (Node 26)
	@cd hack/site && npm run --silent build

docs-preview: docs ## Serve that site on this machine until Ctrl-C
	@cd hack/site && npm run --silent preview

%/node_modules: %/package.json %/package-lock.json
	@cd $* && npm ci
	@touch $@

image: ## Build krop's container image for amd64 and arm64 into bin/image, an OCI layout; no Docker is needed; PLATFORMS=linux/amd64 narrows it
	@rm -rf bin/image
	@go run ./hack/image --platforms="$(PLATFORMS)"

release: ## Build archives, a playground archive for this platform, checksums, the image, the charts and a krew manifest into bin/release; PLATFORMS=linux/amd64 narrows it
	@rm -rf bin/release
	@hack/progress.sh "Compiling the release tool" go build -o bin/krop-release ./hack/image
	@bin/krop-release --release --output=bin/release --platforms="$(PLATFORMS)" --url="$(RELEASE_URL)"

demo-binaries:
	@hack/testbed-binaries.sh bin kcp-alone

apiserver-binary:
	@hack/testbed-binaries.sh bin kube-apiserver

kcp-binaries: ## Put kcp, its proxies and kubectl into bin/; they are compiled once per machine, which takes minutes
	@hack/testbed-binaries.sh bin kcp

host-binaries: ## Put the host cluster there: Kubernetes' API server, controllers and scheduler, and kwok for nodes
	@hack/testbed-binaries.sh bin kube

function-binaries: ## Put two public composition functions there: function-go-templating and function-patch-and-transform
	@hack/testbed-binaries.sh bin functions

registry-binary: ## Put an OCI registry there, for packages
	@hack/testbed-binaries.sh bin registry

operator-binaries: ## Put cert-manager's controllers there, a stand-in for CloudNativePG, and a Crossplane provider for tests
	@hack/testbed-binaries.sh bin operators

testbed-binaries: kcp-binaries host-binaries function-binaries registry-binary operator-binaries playground-binary etcd-binary ## Put all of these there, and etcd, which only tests need

etcd-binary:
	@hack/progress.sh "Compiling etcd" go build -o bin/etcd ./test/testbed/etcd

kro-binary: ## Put kro's controller there, which only benchmarks need
	@hack/testbed-binaries.sh bin kro

node-check:
	@$(if $(LOAD_IMAGE),,hack/node.sh check)

node-images: PLATFORMS = linux/$(shell go env GOARCH)
node-images: build image kcp-binaries operator-binaries
	@hack/testbed-binaries.sh bin cnpg etcd
	@hack/progress.sh "Packing the images of test/node" hack/node/images.sh

##@ Check

# kube-apiserver's check that watch caches and etcd agree, which panics if they don't.
test test-e2e test-long test-faults: export KUBE_WATCHCACHE_CONSISTENCY_CHECKER = true
run-tests = $(if $(race),hack/races.sh) hack/test.sh "$(call import-paths,$(1))" $(if $(race),-race) $(cover-flags) $(TEST_FLAGS)

test: packages-at-once = $(if $(race)$(packages-are-named),2,3)
test: $(if $(needs-servers),build demo-binaries apiserver-binary) $(if $(needs-all-servers),build testbed-binaries) ## Run the tests of all packages, and krop's main job on a real kcp; PACKAGES=./pkg/engine/... runs some, RACE=1 looks for data races
	@$(call run-tests,$(PACKAGES)) -skip '$(PROMISES)|$(LONG_TESTS)$(if $(packages-are-named),,|$(E2E_TESTS))'

# These tests measure no heap, so they and their commands may use memory instead of processor time. The test bed exempts krop's servers.
test-e2e: export SAVE_CPU = $(if $(race),,1)
test-e2e: build testbed-binaries ## Run each feature, crashes, restores, upgrades, access and the page, on all servers; PACKAGES=./test/hosts runs some
	@$(if $(e2e-others)$(e2e-suites),,$(error no selected package has end-to-end tests))
	@$(if $(e2e-others),REPORT=$(REPORT:%=%.others) $(call run-tests,$(e2e-others)) -run '$(E2E_TESTS)')
	@$(if $(e2e-suites),KROP_GROUPS_AT_ONCE=$(groups-at-once) $(call run-tests,$(e2e-suites)) -skip '$(PROMISES)|$(LONG_TESTS)')

test-faults: build demo-binaries apiserver-binary ## Plant each fault of hack/faults, and check that its test fails; ONLY= selects some, by a pattern for the name
	@go run ./hack/faults --only="$(ONLY)"

test-coverage: ## Run make test and make test-e2e, and write what they cover of the product to bin/coverage.txt; BEFORE=FILE lists what only that profile covers
	@hack/coverage.sh $(BEFORE)

test-long: build testbed-binaries chromium tunnels ## Run the long topologies and soak runs, LONG_JOBS=2 packages at once, then Argo CD and OpenTofu on the node, and list the result and duration of each; PACKAGES= runs some
	@$(if $(race),hack/races.sh) hack/long.sh "$(LONG_JOBS)" "$(strip $(long-parts))" $(if $(race),-race) $(TEST_FLAGS)

# These tests mostly wait for probes and rollouts, but all at once starve kcp on a busy machine.
# They are compiled outside the node, which has no route out.
test-node: export KROP_LOAD_IMAGE = $(or $(LOAD_IMAGE),hack/node.sh load)
test-node: node-check node-images ## Install the image with the chart on a real node, and run the examples, broken rollouts and upgrades; ONLY= selects tests, LOAD_IMAGE= uses the cluster of $KUBECONFIG
	@go test $(if $(LOAD_IMAGE),,-exec "'$(CURDIR)/hack/node.sh' with") -v -count=1 -vet=off -parallel 6 -timeout 90m -run '$(ONLY)' ./test/node

test-unit: ## Run the tests that need no other server, with the race detector
	@hack/test.sh "$(UNIT_PACKAGES)" -race $(TEST_FLAGS)

fuzz: ## Run each fuzzer for FUZZ_TIME=5m; FUZZ=FuzzPlan runs one
	@hack/fuzz.sh "$(FUZZ_TIME)" "$(FUZZ)"

chromium:
	@hack/chromium.sh

tunnels:
	@hack/debian.sh socat socat
	@hack/debian.sh tinyproxy tinyproxy-bin

chaos: build testbed-binaries ## Use krop while its servers and connections fail, for MINUTES=5; SEED= repeats a run, ONLY=agent, ONLY=functions, ONLY=data, ONLY=life or ONLY=failover plays one part, RACE=1 looks for data races in krop
	@hack/progress.sh "Compiling the chaos test" go build -o bin/krop-chaos ./test/chaos
	@exec $(if $(race),hack/races.sh) bin/krop-chaos --minutes="$(MINUTES)" $(topology) $(if $(SEED),--seed="$(SEED)") $(if $(SKIP),--skip="$(SKIP)") $(if $(ONLY),--only="$(ONLY)")

bench: build testbed-binaries kro-binary ## Measure krop beside kro, under load, with 5,000 watches, among 1,000 claims and as a platform; ONLY= names measures, PROFILE= a folder for profiles
	@hack/progress.sh "Compiling the benchmarks" go build -o bin/krop-bench ./test/bench
	@exec bin/krop-bench $(if $(ONLY),--only="$(ONLY)") $(if $(PROFILE),--profile="$(PROFILE)")

verify: verify-format verify-modules verify-scripts verify-ui verify-docs verify-vet verify-staticcheck verify-lint verify-rules verify-messages verify-generated verify-reference verify-promises ## Check everything that tests don't; make update repairs what can be

update: update-format update-modules update-generated update-reference ## Repair what verify complains of, as far as a machine can

vulnerabilities: ## Run govulncheck on krop; it asks Go's vulnerability database, and so is no part of verify
	@hack/tool.sh govulncheck ./cmd/krop

verify-format: ## Check that sources are formatted
	@unformatted=$$(gofmt -l $(SOURCES)); \
	if [ -n "$$unformatted" ]; then echo "not formatted (make update-format):"; echo "$$unformatted"; exit 1; fi

update-format: ## Format sources
	@gofmt -w $(SOURCES)

verify-vet: ## Run go vet
	@go vet work

verify-staticcheck: ## Run staticcheck
	@hack/tool.sh staticcheck work

verify-lint: ## Run golangci-lint on the Go files that were added after the baseline
	@hack/lint.sh go

verify-scripts: ## Run shellcheck on the scripts that were added after the baseline
	@hack/lint.sh shell

verify-ui: ui/node_modules ## Run eslint on the page's new files and tsc on all, build the bundle and compare it with internal/ui/dist
	@hack/lint.sh typescript
	@cd ui && npm run --silent build -- --logLevel=warn --outDir=../bin/ui
	@diff -rq internal/ui/dist bin/ui || { echo "the bundle is not what its sources build: make ui"; exit 1; }

verify-links: hack/site/node_modules ## Check only the links, anchors and code blocks of all Markdown, in seconds
	@cd hack/site && npm run --silent check

verify-docs: docs ## Build the site, and run tsc, eslint and tests on its generator
	@cd hack/site && npm run --silent verify

verify-modules: ## Check that the modules of go.work are tidy
	@hack/tidy.sh --verify

update-modules: ## Tidy them
	@hack/tidy.sh

verify-rules: ## Check which package may import which, and that every package says what it is for
	@go test -count=1 ./test/architecture

verify-promises: build kcp-binaries registry-binary ## Check that the documented commands, flags, routes, metrics, chart values and API fields of the releases still work
	@go test -count=1 -vet=off -timeout 30m -run '$(PROMISES)' ./test/upgrade

verify-messages: ## Check that docs/reference/errors.md has every reason and state, and quotes only messages that exist
	@go test -count=1 ./test/messages

update-messages: verify-messages ## The same check: it names the rows to add or correct, since docs/reference/errors.md is not generated

verify-generated: ## Check that generated files are what the types generate
	@hack/generate.sh --verify

update-generated: ## Generate deep copies, the manifest of the blueprint kind and its schema for editors from pkg/apis
	@hack/generate.sh

reference = go test -count=1 -vet=off -run '^TestReferenceOf' ./test/reference ./cmd/krop

verify-reference: ## Check that the references of fields, commands, flags, metrics and limits in docs/reference are current
	@$(reference)

update-reference: ## Generate them; after a change of pkg/apis, run update-generated first
	@$(reference) -update

help: ## List these commands
	@awk 'BEGIN {FS = ":.*## "} \
		/^##@ / {printf "\n%s\n", substr($$0, 5)} \
		/^[a-z0-9-]+:.*## / {printf "  make %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: demo-binaries apiserver-binary test-e2e test-faults test-coverage etcd-binary node-check node-images test-node \
	kro-binary demo playground playground-binary playground-clean build image release ui chromium tunnels kcp-binaries host-binaries function-binaries registry-binary operator-binaries testbed-binaries test test-long test-unit fuzz chaos bench verify update vulnerabilities \
	docs docs-preview verify-links verify-docs verify-lint verify-scripts verify-ui verify-modules update-modules \
	verify-format update-format verify-vet verify-staticcheck verify-rules verify-promises verify-messages update-messages verify-generated update-generated verify-reference update-reference help
