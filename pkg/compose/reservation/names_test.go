package reservation

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/plane"
)

// objectsOf returns a function that puts values into the fields of an object.
func objectsOf(t *testing.T, kind, fields string) func(...any) *unstructured.Unstructured {
	return func(values ...any) *unstructured.Unstructured {
		t.Helper()
		object := &unstructured.Unstructured{}
		if err := yaml.Unmarshal(fmt.Appendf(nil, "{kind: Some, "+fields+"}", values...), object); err != nil {
			t.Fatal(err)
		}
		gvk, _ := schema.ParseKindArg(kind)
		object.SetGroupVersionKind(*gvk)
		return object
	}
}

func TestWhichNamesCollideInEachRow(t *testing.T) {
	const (
		plain  = "metadata: {name: %s, namespace: %s}, spec: {%s}"
		marked = "metadata: {name: app, annotations: {%s}}, spec: {%s}"
		wraps  = "metadata: {name: %s}, spec: {forProvider: {manifest: {kind: %s, metadata: {%s}}}}"
		broker = "name: jobs, rabbitmqClusterReference: {name: main, namespace: brokers}"
		local  = "name: jobs, rabbitmqClusterReference: {name: main}"
		region = "services.k8s.aws/region: "
		inGCP  = "cnrm.cloud.google.com/project-id: "
	)
	var (
		ingress  = objectsOf(t, "Ingress.v1.networking.k8s.io", "spec: {rules: [{}, {host: %q}]}")
		route    = objectsOf(t, "HTTPRoute.v1.gateway.networking.k8s.io", "spec: {hostnames: [%q]}")
		topic    = objectsOf(t, "KafkaTopic.v1.kafka.strimzi.io", "metadata: {name: %s, labels: {strimzi.io/cluster: %s}}, spec: {%s}")
		user     = objectsOf(t, "KafkaUser.v1.kafka.strimzi.io", "metadata: {name: app, labels: {strimzi.io/cluster: main}}, spec: {authorization: {acls: [{resource: {%s}}]}}")
		queue    = objectsOf(t, "Queue.v1beta1.rabbitmq.com", plain)
		postgres = objectsOf(t, "Database.v1.postgresql.cnpg.io", "metadata: {namespace: %s}, spec: {name: app, cluster: {name: main}}")
		role     = objectsOf(t, "DatabaseRole.v1.postgresql.cnpg.io", "spec: {name: app, cluster: {name: %s}}")
		stream   = objectsOf(t, "SuperStream.v1alpha1.rabbitmq.com", "metadata: {name: %s}, spec: {name: %s}")
		exchange = objectsOf(t, "Exchange.v1beta1.rabbitmq.com", "spec: {name: %s}")
		grant    = objectsOf(t, "Permission.v1beta1.rabbitmq.com", "spec: {user: app, vhost: %s}")
		s3       = objectsOf(t, "Bucket.v1alpha1.s3.services.k8s.aws", marked)
		sqs      = objectsOf(t, "Queue.v1alpha1.sqs.services.k8s.aws", marked)
		bucket   = objectsOf(t, "StorageBucket.v1beta1.storage.cnrm.cloud.google.com", marked)
		pubsub   = objectsOf(t, "PubSubTopic.v1beta1.pubsub.cnrm.cloud.google.com", marked)
		member   = objectsOf(t, "IAMPolicyMember.v1beta1.iam.cnrm.cloud.google.com", marked)
		account  = objectsOf(t, "StorageAccount.v1api20230101.storage.azure.com", plain)
		network  = objectsOf(t, "VirtualNetwork.v1api20201101.network.azure.com", plain)
		wrapper  = objectsOf(t, "Object.v1alpha2.kubernetes.crossplane.io", wraps)
		twin     = objectsOf(t, "Object.v1alpha1.kubernetes.m.crossplane.io", wraps)
	)
	var groups []string
	for name, c := range map[string]struct {
		one, other *unstructured.Unstructured
		collide    bool
	}{
		"a host in two kinds":     {ingress("shop.example.org"), route("Shop.example.org"), true},
		"two hosts":               {ingress("a.example.org"), ingress("b.example.org"), false},
		"no host":                 {ingress(""), ingress(""), false},
		"a wildcard":              {route("*.example.org"), ingress("a.example.org"), true},
		"two wildcards":           {route("*.example.org"), route("*.a.example.org"), true},
		"the wildcard's domain":   {route("*.example.org"), ingress("example.org"), false},
		"a topic's default name":  {topic("app", "main", ""), topic("b", "main", "topicName: app"), true},
		"a topic's other name":    {topic("app", "main", ""), topic("app", "main", "topicName: b"), false},
		"two Kafka clusters":      {topic("app", "main", ""), topic("app", "other", ""), false},
		"an ACL":                  {topic("app", "main", ""), user("type: topic, name: app"), true},
		"an ACL with a prefix":    {topic("app", "main", ""), user("type: topic, name: a, patternType: prefix"), true},
		"an ACL for all":          {topic("app", "main", ""), user("type: topic, name: '*'"), true},
		"an ACL for a group":      {topic("app", "main", ""), user("type: group, name: app"), false},
		"a Kafka user":            {user(""), user(""), true},
		"a queue":                 {queue("a", "a", broker), queue("b", "b", broker+", vhost: /"), true},
		"two vhosts":              {queue("a", "a", broker), queue("b", "b", broker+", vhost: b"), false},
		"brokers of their own":    {queue("a", "a", local), queue("a", "b", local), false},
		"a database":              {postgres("a"), postgres("a"), true},
		"servers of their own":    {postgres("a"), postgres("b"), false},
		"a role":                  {role("main"), role("main"), true},
		"roles in two servers":    {role("main"), role("other"), false},
		"a role and a database":   {role("main"), postgres("''"), false},
		"a super stream":          {stream("orders", "a"), stream("orders", "b"), true},
		"two super streams":       {stream("a", "a"), stream("b", "b"), false},
		"a stream's exchange":     {stream("orders", "a"), exchange("orders"), true},
		"a RabbitMQ user":         {grant("a"), grant("b"), true},
		"S3 is global":            {s3(region+"a", "name: a"), s3(region+"b", "name: a"), true},
		"SQS is regional":         {sqs(region+"a", "queueName: a"), sqs(region+"b", "queueName: a"), false},
		"the default region":      {sqs(region+"a", "queueName: a"), sqs("", "queueName: a"), true},
		"only read":               {s3("services.k8s.aws/read-only: 'true'", "name: a"), s3("", "name: a"), false},
		"Cloud Storage is global": {bucket(inGCP+"a", "location: EU"), bucket(inGCP+"b", "location: US"), true},
		"another resourceID":      {bucket("", ""), bucket("", "resourceID: b"), false},
		"two projects":            {pubsub(inGCP+"a", ""), pubsub(inGCP+"b", ""), false},
		"one project":             {pubsub(inGCP+"a", ""), pubsub("", "projectRef: {external: projects/a}"), true},
		"no name in the cloud":    {member("", ""), member("", ""), false},
		"a storage account":       {account("a", "a", "owner: {name: a}"), account("b", "b", "azureName: a, owner: {name: b}"), true},
		"one owner":               {network("a", "a", "owner: {armId: a}"), network("a", "b", "owner: {armId: a}"), true},
		"two owners":              {network("a", "a", "owner: {name: a}"), network("a", "b", "owner: {name: a}"), false},
		"a wrapped object":        {wrapper("a", "Secret", "name: x, namespace: a"), twin("b", "Secret", "name: x, namespace: a"), true},
		"the wrapper's name":      {wrapper("a", "Namespace", ""), wrapper("b", "Namespace", "name: a"), true},
		"two wrapped kinds":       {wrapper("a", "Secret", "name: x"), wrapper("b", "Service", "name: x"), false},
		"two wrapped namespaces":  {wrapper("a", "Secret", "name: x, namespace: a"), wrapper("b", "Secret", "name: x, namespace: b"), false},
	} {
		read := reading{isManaged: IsManaged(c.one)}
		one, other := read.externalsOf(c.one), read.externalsOf(c.other)
		if got := slices.ContainsFunc(one, func(e External) bool { return slices.ContainsFunc(other, e.overlaps) }); got != c.collide {
			t.Errorf("%s: %+v and %+v, want collide = %t", name, one, other, c.collide)
		}
		for _, external := range one {
			if !external.IsNamedIn(c.one) {
				t.Errorf("%s: the sweep would free %+v", name, external)
			}
		}
		groups = append(groups, c.one.GroupVersionKind().Group)
	}
	for _, row := range knownkinds.All() {
		isTested := slices.ContainsFunc(groups, func(group string) bool { matches, _ := path.Match(row.Group, group); return matches })
		if row.Unique != nil && row.Category == "" && !isTested {
			t.Errorf("the row %q needs a case", row.Name)
		}
	}
}

func TestRelatedKindsOfEachRowAreSearched(t *testing.T) {
	for _, row := range knownkinds.All() {
		if row.Unique == nil {
			continue
		}
		for _, name := range row.Unique.Names {
			if got := relatedTo(plane.Object{}, knownkinds.Rule{Name: name}); len(got) != len(name.AlsoIn) {
				t.Errorf("%s: got %v of %v", row.Name, got, name.AlsoIn)
			}
		}
	}
}

func TestANameOfDataIsOnlyFreeIfItsRowShowsTheDeletion(t *testing.T) {
	const byDefault = "metadata: {name: a}, spec: {}"
	for kind, deletes := range map[string]string{
		"Queue.v1beta1.rabbitmq.com":                          byDefault,
		"KafkaTopic.v1.kafka.strimzi.io":                      byDefault,
		"StorageBucket.v1beta1.storage.cnrm.cloud.google.com": byDefault,
		"Database.v1.postgresql.cnpg.io":                      "spec: {databaseReclaimPolicy: delete}",
		"DatabaseRole.v1.postgresql.cnpg.io":                  "spec: {databaseRoleReclaimPolicy: delete}",
		"Bucket.v1alpha1.s3.services.k8s.aws":                 "metadata: {annotations: {services.k8s.aws/deletion-policy: delete}}",
		"StorageAccount.v1api20230101.storage.azure.com":      "metadata: {annotations: {serviceoperator.azure.com/reconcile-policy: manage}}",
	} {
		object := objectsOf(t, kind, "%s")
		rule := knownkinds.DataNames(object(deletes).GroupVersionKind())[0]
		if Outlives(object(deletes), rule) || Outlives(object(byDefault), rule) != (deletes != byDefault) {
			t.Errorf("%s: want it to be free only with %s", kind, deletes)
		}
		rule.DeletedWithChild = true
		spared, err := withoutDeletion(object(deletes), rule.Scope)
		if err != nil || !Outlives(spared, rule) || Outlives(object(byDefault), rule) {
			t.Errorf("%s: want the author to decide, except for %v: %v", kind, spared, err)
		}
	}
}

func TestAnAuthorsFieldHasTheScopeOfTheRow(t *testing.T) {
	queue := objectsOf(t, "Queue.v1beta1.rabbitmq.com", "spec: {name: '7', port: 7, vhost: %s}")
	digest := func(field, vhost string) string { return reading{field: field}.externalsOf(queue(vhost))[0].Digest() }
	if digest("spec.name", "a") != digest("", "a") {
		t.Error("the row's field is another name if the author lists it")
	}
	if port := digest("spec.port", "a"); port == digest("spec.port", "b") || port == digest("", "a") {
		t.Error("another vhost or another field is the same name")
	}
}

func TestARecordOfAnEarlierReleaseKeepsItsKeyAndItsChild(t *testing.T) {
	const stored = `{"kind":"Database.sql.example.com","config":"default","location":{"manifest":{"value":"b"},"region":{"value":"a"}},"name":"app"}`
	live := database(t, "own", "forProvider: {region: a, manifest: {metadata: {namespace: b}}}")
	var external External
	if err := json.Unmarshal([]byte(stored), &external); err != nil || !external.IsNamedIn(live) {
		t.Errorf("%+v is not found in its child: %v", external, err)
	}
	want := fmt.Sprintf("%x", sha256.Sum256([]byte(`["Database.sql.example.com" "default" "app" "manifest" "b" "region" "a"]`)))
	if got := externalOf(live).Digest(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEachKindOfCloudNativePGHasItsOwnPolicy(t *testing.T) {
	for kind, policy := range map[string]string{
		"Database": "databaseReclaimPolicy", "DatabaseRole": "databaseRoleReclaimPolicy",
		"Publication": "publicationReclaimPolicy", "Subscription": "subscriptionReclaimPolicy",
	} {
		object := objectsOf(t, kind+".v1.postgresql.cnpg.io", "spec: {name: app, "+policy+": %s}")
		rule := knownkinds.RulesFor(knownkinds.Path{"spec", "name"}, object("delete").GroupVersionKind())[0]
		rule.OfData = true // as with outsideData
		spared, err := withoutDeletion(object("delete"), rule.Scope)
		if err != nil || Outlives(object("delete"), rule) || !keeps(object("retain"), rule.Scope) || text(spared.Object, "spec", policy) != "retain" {
			t.Errorf("%s: want %s to decide, and to be set in %v: %v", kind, policy, spared, err)
		}
	}
}

func TestARowKeepsTheKeysOfNamesThatWereReservedWithoutIt(t *testing.T) {
	for stored, live := range map[string]*unstructured.Unstructured{
		`{"kind":"DatabaseRole.postgresql.cnpg.io","field":"spec.name","location":{"cluster":{"reference":"db/main"}},"name":"app"}`: objectsOf(t,
			"DatabaseRole.v1.postgresql.cnpg.io", "metadata: {namespace: db}, spec: {name: app, cluster: {name: main}}")(),
		`{"kind":"Exchange.rabbitmq.com","location":{"vhost":{"value":"/"}},"name":"app"}`: objectsOf(t, "Exchange.v1beta1.rabbitmq.com", "spec: {name: app}")(),
	} {
		var external External
		if err := json.Unmarshal([]byte(stored), &external); err != nil || !external.IsNamedIn(live) {
			t.Errorf("%+v is not found in its child: %v", external, err)
		}
		if found := (reading{}).externalsOf(live); len(found) != 1 || found[0].Digest() != external.Digest() {
			t.Errorf("a newcomer asks for %+v, and misses %+v", found, external)
		}
	}
}
