package histories

import "strings"

const (
	managedAPI  = "sql.example.com/v1"
	postgresAPI = "postgresql.cnpg.io/v1"
	// unknownAPI has no row in the table of known kinds.
	unknownAPI = "unknown.example.com/v1"

	// tuning is the user's value in the field that an edition adds.
	tuning = "fast"
	// outsideNameTemplate has the three parts of a judge.Name.
	outsideNameTemplate = `'NAME-${schema.spec.name}-${profile.data.listed}'`
)

// outsideShapes have a child that only names its data. The operator deletes that with the child, or retains it.
var outsideShapes = []shape{
	waitingShape("managed-deleting", managed("Delete")),
	plainShape("managed-retaining", managed("Orphan")),
	plainShape("postgres-deleting", postgres("delete")),
	waitingShape("postgres-retaining", postgres("retain")+"\n    unique: [spec.name]"),
	plainShape("marked-deleting", namingChild(unknownAPI, "", "deletionPolicy: Delete, name: "+outsideNameTemplate)+`
    outsideData: {names: [spec.name], deletedWithChild: true}`),
}

// plainShape has a name that admission always knows.
func plainShape(name, data string) shape {
	return shape{name: name, fixed: profile, data: data, isOutside: true}
}

// waitingShape has data that waits for the application.
func waitingShape(name, data string) shape {
	data = strings.Replace(data, "annotations: {", "annotations: {app: '${app.metadata.name}', ", 1)
	signed := strings.Replace(application, "spec: {", "spec: {writer: '${schema.spec.writer}', ", 1)
	return shape{name: name, fixed: profile + signed, data: data, isOutside: true}
}

func managed(policy string) string {
	return namingChild(managedAPI, "crossplane.io/external-name: "+outsideNameTemplate, "forProvider: {region: north}, deletionPolicy: "+policy)
}

func postgres(policy string) string {
	return namingChild(postgresAPI, "", "cluster: {name: main}, name: "+outsideNameTemplate+", databaseReclaimPolicy: "+policy)
}

func namingChild(apiVersion, annotation, fields string) string {
	return `
  - id: data
    target: host
    template:
      apiVersion: ` + apiVersion + `
      kind: Database
      metadata:
        namespace: default
        name: data
        annotations: {size: '${string(SIZE)}', ` + annotation + `}
      spec: {writer: '${schema.spec.writer}', tuning: 'TUNING', ` + fields + `}`
}

// longerOutsideHistories are checked whatever the length of the enumeration.
var longerOutsideHistories = []string{
	"staging", "rename", "rename-allowed,stranger,rollback", "switch,stranger", "delete,stranger", "enlarge-slowly,upgrade,rollback",
	"protect,switch", "unlist", "shared-staging,delete-staging,purge", "delete,sweep,stranger", "extend,tune,rollback,enlarge",
	"protect,upgrade,switch", "switch,staging,switch", "switch,free,stranger", "rename-slowly,upgrade,rollback",
	"unlist,rename", "rename-slowly,stranger,unlist,rollback", "unlist,enlarge,rollback", "upgrade,enlarge@1+,rollback",
	"shared-stranger,delete,apply", "shared-staging,delete-staging,staging", "rename-allowed@5+,unlist",
	"shared-staging,delete-staging,purge,switch", "shared-staging,delete-staging,delete,purge",
	"shared-staging,delete,rename-slowly,apply", "rename-allowed@1+,rollback@1+,rollback", "enlarge,rollback@1+,unlist@1+,enlarge-slowly",
}
