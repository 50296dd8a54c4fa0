package integration

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
)

const poolAPI = "/apis/" + authoringGroup + "/v1alpha1"

// poolRequest is sent to both kinds. Its path is below the pools of the namespace, unless it begins with /apis.
type poolRequest struct {
	method, path, contentType, accept, body string
	// code is krop's answer, so that a request can't fail on both sides unnoticed.
	code int
	// difference is a phrase of docs/reference/differences.md, if the answers are known to differ. Then the CRD answers crdCode.
	difference string
	crdCode    int
}

func (r poolRequest) accepting(accept string) poolRequest   { r.accept = accept; return r }
func (r poolRequest) sentAs(contentType string) poolRequest { r.contentType = contentType; return r }
func (r poolRequest) unlike(crdCode int, difference string) poolRequest {
	r.crdCode, r.difference = crdCode, difference
	return r
}

func poolVerb[T ~string](method string, contentType T) func(code int, path string, body ...string) poolRequest {
	return func(code int, path string, body ...string) poolRequest {
		return poolRequest{method: method, path: path, contentType: string(contentType), body: strings.Join(body, ""), code: code}
	}
}

// poolRequests build on each other.
func poolRequests() []poolRequest {
	const json, yaml, proto = runtime.ContentTypeJSON, runtime.ContentTypeYAML, runtime.ContentTypeProtobuf
	const dry, a, x, current = "?dryRun=All", `"name":"a"`, `"name":"x"`, `"name":"a","resourceVersion":"$RV"`
	get, post, put, del := poolVerb(http.MethodGet, ""), poolVerb(http.MethodPost, json), poolVerb(http.MethodPut, json), poolVerb(http.MethodDelete, json)
	merge, patch, apply := poolVerb(http.MethodPatch, types.MergePatchType), poolVerb(http.MethodPatch, types.JSONPatchType), poolVerb(http.MethodPatch, types.ApplyYAMLPatchType)
	pool := func(metadata, spec string) string {
		return fmt.Sprintf(`{"apiVersion":"%s/v1alpha1","kind":"Pool","metadata":{%s},"spec":{%s}}`, authoringGroup, metadata, spec)
	}
	edited := func(old, new string) string { return strings.Replace(pool(x, ""), old, new, 1) }
	scale := func(metadata string, replicas int) string {
		return fmt.Sprintf(`{"apiVersion":"autoscaling/v1","kind":"Scale","metadata":{%s},"spec":{"replicas":%d}}`, metadata, replicas)
	}
	const table, metadata, metadataList = ";g=meta.k8s.io;v=v1;as=Table", ";g=meta.k8s.io;v=v1;as=PartialObjectMetadata", ";g=meta.k8s.io;v=v1;as=PartialObjectMetadataList"
	const watchA = "?watch=true&timeoutSeconds=1&fieldSelector=metadata.name=a"

	creates := []poolRequest{
		get(200, ""),
		post(201, "", pool(a, "")),
		post(201, "?fieldManager=maker", pool(`"name":"b","labels":{"team":"red"},"finalizers":["example.org/hold"]`, `"tier":"large","tags":["t"]`)),
		post(201, "", pool(`"name":"c","labels":{"team":"blue"},"finalizers":["example.org/hold"]`, `"size":3`)).sentAs(yaml),
		post(409, "", pool(a, "")),
		post(409, dry, pool(a, "")),
		post(409, "", pool(a, `"size":101`)).unlike(422, "a name that is taken"),
		post(201, dry, pool(`"generateName":"made-"`, "")),
		post(201, dry, pool(x, `"size":null,"tags":null`)),
		post(201, dry, pool(x+`,"generation":7,"uid":"mine","deletionTimestamp":"2020-01-01T00:00:00Z"`, "")),
		post(201, dry, pool(x+`,"finalizers":["bare"]`, "")),
		post(201, dry, edited(`,"spec":{}`, "")),
		post(201, dry, edited(`"spec"`, `"status":{"spare":4},"spec"`)),
		post(201, dry, pool(x+`,"odd":1`, `"odd":1,"size":1,"size":2`)),
		post(201, dry+"&fieldValidation=Ignore", pool(x, `"odd":1`)),
		post(400, "?fieldValidation=Strict", pool(x, `"odd":1,"size":1,"size":2`)),
		post(400, "?fieldValidation=Strict", pool(x, `"odd":1`)).sentAs(yaml),
		post(201, dry, pool(x+`,"labels":{"krop.opendefense.cloud/mine":"x"}`, "")).unlike(201, "reserved metadata"),
	}
	mistakes := []poolRequest{
		post(422, "?fieldValidation=Odd", pool(x, "")),
		post(422, "?dryRun=Some", pool(x, "")),
		post(422, "?fieldManager="+strings.Repeat("m", 129), pool(x, "")),
		post(422, "", pool("", "")),
		post(422, "", pool(`"name":"Not_Valid"`, "")),
		post(422, "", pool(`"name":"x/y"`, "")),
		post(422, "", pool(`"name":".."`, "")),
		post(422, "", pool(x+`,"labels":{"k":"not valid"}`, "")),
		post(400, "", pool(x+`,"labels":{"k":1}`, "")),
		post(400, "", pool(x+`,"namespace":"other"`, "")),
		post(500, "", pool(x+`,"resourceVersion":"5"`, "")),
		post(422, "", pool(x, `"size":101`)),
		post(422, "", pool(x, `"size":-1`)),
		post(422, "", pool(x, `"tier":"huge"`)),
		post(422, "", pool(x, `"tags":"one"`)),
		post(422, dry, pool(x, `"size":13`)).unlike(201, "a child would be rejected"),
		post(422, "", edited("Pool", "Pond")),
		post(400, "", edited("v1alpha1", "v2")).unlike(400, "wrong `apiVersion`"),
		post(400, "", "{}"),
		post(400, "", "[]"),
		post(400, "", "{"),
		post(400, ""),
		post(415, "", pool(x, "")).sentAs("text/plain").unlike(415, "another format"),
		post(415, "?fieldValidation=Ignore", pool(x, "")).sentAs(proto).unlike(400, "another format"),
		post(404, poolAPI+"/namespaces/absent/pools", pool(x, "")),
		post(403, poolAPI+"/namespaces/ending/pools", pool(x, "")),
		post(404, poolAPI+"/pools", pool(x, "")).unlike(404, "is not served"),
		post(405, "/x"+dry, pool(x, "")).unlike(201, "unusual paths"),
		put(400, "", pool(x, "")),
		merge(400, "", "{}"),
		poolVerb(http.MethodOptions, "")(405, "/a"),
		get(404, "/a/odd").unlike(404, "is not served"),
		get(404, "/a/status/odd").unlike(200, "unusual paths"),
		get(404, poolAPI+"/pools/a").unlike(404, "is not served"),
		get(404, "/apis/"+authoringGroup+"/v2/pools").unlike(404, "is not served"),
		get(200, poolAPI+"/namespaces/Not_Valid/pools"),
		get(404, poolAPI+"/namespaces/Not_Valid/pools/a"),
	}
	reads := []poolRequest{
		get(200, "/a"),
		poolVerb(http.MethodHead, "")(200, "/a"),
		get(200, "/a?pretty=true"),
		get(400, "/a/").unlike(200, "unusual paths"),
		get(404, "/x"),
		get(404, "/Not_Valid"),
		get(200, "/a?resourceVersion=$RV"),
		get(200, "/a?resourceVersion=0"),
		get(400, "/a?resourceVersion=odd").unlike(500, "malformed resourceVersion"),
		get(200, ""),
		get(200, poolAPI+"/pools"),
		get(200, poolAPI+"/namespaces/absent/pools"),
		get(200, "?labelSelector=team"),
		get(200, "?labelSelector=team+notin+(red)"),
		get(400, "?labelSelector=((("),
		get(200, "?fieldSelector=metadata.name=b"),
		get(200, poolAPI+"/pools?fieldSelector=metadata.name=b"),
		get(200, poolAPI+"/pools?fieldSelector=metadata.namespace=default"),
		get(200, "?fieldSelector=spec.tier=large"),
		get(200, "?fieldSelector=spec.tier!=large,spec.size=3"),
		get(400, "?fieldSelector=spec.zone=north"),
		get(400, "?fieldSelector=odd"),
		get(200, "?limit=1"),
		get(200, "?limit=1&continue=$NEXT"),
		get(200, "?continue=$NEXT"),
		get(200, "?limit=1&labelSelector=team"),
		get(200, "?limit=-1"),
		get(400, "?limit=odd"),
		get(400, "?continue=odd"),
		get(400, "?continue=$NEXT&resourceVersion=$LISTED"),
		get(200, "?resourceVersion=0&limit=1"),
		get(200, "?resourceVersion=$LISTED&resourceVersionMatch=Exact"),
		get(200, "?resourceVersion=$LISTED&resourceVersionMatch=NotOlderThan"),
		get(422, "?resourceVersionMatch=Exact"),
		get(422, "?sendInitialEvents=true"),
		get(200, "?watch=true&timeoutSeconds=1&fieldSelector=spec.tier=large"),
		get(200, watchA+"&resourceVersion=$LISTED"),
		get(200, poolAPI+"/watch/namespaces/default/pools/a?timeoutSeconds=1"),
		get(422, watchA+"&sendInitialEvents=true"),
		get(200, "/apis/"+authoringGroup),
		get(200, poolAPI).unlike(200, "`/status`"),
	}
	formats := []poolRequest{
		get(200, "/a").accepting(yaml),
		get(200, "/a").accepting(proto + "," + json),
		get(404, "/x").accepting(proto + "," + json),
		get(406, "/a").accepting(proto),
		get(406, "/a").accepting("text/html"),
		get(406, "/a").accepting(runtime.ContentTypeCBOR),
		get(200, "/a").accepting(json + table),
		get(200, "?includeObject=Object&limit=2").accepting(json + table),
		get(200, "?includeObject=None").accepting(yaml + table),
		get(400, "?includeObject=Odd").accepting(json + table),
		get(406, "").accepting(proto + table),
		get(200, "/a").accepting(json + metadata),
		get(200, "/a").accepting(proto + metadata),
		get(404, "/x").accepting(proto + metadata),
		get(200, "").accepting(json + metadataList),
		get(200, "").accepting(proto + metadataList),
		get(406, "").accepting(json + metadata),
		get(406, "/a").accepting(json+metadataList).unlike(500, "a list for one object"),
		get(200, watchA).accepting(proto + metadata),
		get(200, watchA).accepting(json + table),
		post(201, dry, pool(x, "")).accepting(proto + metadata),
	}
	updates := []poolRequest{
		put(200, "/a", pool(current, `"size":2`)),
		put(200, "/a", pool(current, `"size":2`)),
		put(200, "/a"+dry, pool(current, `"size":3,"odd":1`)),
		put(422, "/a", pool(a, "")),
		put(409, "/a", pool(a+`,"resourceVersion":"1"`, "")),
		put(409, "/a", pool(current+`,"uid":"other"`, "")),
		put(422, "/a", pool(current, `"zone":"south"`)),
		put(400, "/a", pool(x, "")),
		put(404, "/x", pool(x, "")),
		merge(200, "/a", `{"spec":{"notes":{"k":"v"},"size":null}}`),
		merge(200, "/a", `{"metadata":{"labels":{"k":"v"},"resourceVersion":"$RV"}}`),
		merge(200, "/a", `{"status":{"spare":7}}`),
		merge(200, "/a", `{"spec":{"odd":1}}`),
		merge(200, "/a"+dry, `{"metadata":{"managedFields":[{}]}}`),
		merge(422, "/a?fieldValidation=Strict", `{"spec":{"odd":1}}`).unlike(422, "error messages"),
		merge(409, "/a", `{"metadata":{"resourceVersion":"1"}}`),
		merge(400, "/a", `{"metadata":{"name":"x"}}`),
		merge(422, "/a", `{"metadata":{"uid":"other"}}`),
		merge(422, "/a?force=true", "{}"),
		merge(400, "/a", "{"),
		merge(404, "/x", "{}"),
		merge(415, "/a", "{}").sentAs(string(types.StrategicMergePatchType)).unlike(415, "each patch type once"),
		merge(415, "/a", "{}").sentAs(json).unlike(415, "each patch type once"),
		patch(200, "/a", `[{"op":"test","path":"/spec/size","value":1},{"op":"add","path":"/spec/tags","value":["t"]}]`),
		patch(422, "/a", `[{"op":"test","path":"/spec/size","value":9}]`),
		patch(422, "/a", `[{"op":"remove","path":"/spec/odd"}]`),
		patch(400, "/a", "{}"),
		apply(201, "/x?fieldManager=one&dryRun=All", pool(x, "")),
		apply(201, "/x?fieldManager=one", pool(x, `"size":2,"notes":{"k":"v"}`)),
		apply(200, "/x?fieldManager=one", pool(x, `"size":2`)),
		apply(200, "/x?fieldManager=two", pool(x, `"size":2`)),
		apply(409, "/x?fieldManager=two", pool(x, `"size":3`)),
		apply(200, "/x?fieldManager=two&force=true", pool(x, `"size":3`)),
		apply(422, "/x", pool(x, "")),
		apply(400, "/y?fieldManager=one", pool(x, "")),
		apply(409, "/y?fieldManager=one", pool(`"name":"y","uid":"other"`, "")),
		apply(400, "/x?fieldManager=one", "{}"),
		apply(400, "/x?fieldManager=one", pool(x, `"odd":1`)).unlike(500, "does not fit the schema"),
	}
	subresources := []poolRequest{
		get(200, "/a/status"),
		get(200, "/a/status").accepting(json + table),
		merge(405, "/a/status"+dry, "{}").unlike(200, "`/status`"),
		put(405, "/a/status"+dry, pool(current, "")).unlike(200, "`/status`"),
		del(405, "/a/status"),
		get(200, "/a/scale"),
		get(200, "/a/scale").accepting(json + metadata),
		get(200, "/a/scale").accepting(json + table),
		get(404, "/y/scale"),
		put(200, "/a/scale", scale(a, 4)),
		put(200, "/a/scale", scale(current, 0)),
		put(200, "/a/scale"+dry, scale(a, 6)),
		put(409, "/a/scale", scale(a+`,"resourceVersion":"1"`, 4)),
		put(422, "/a/scale", scale(a, -1)),
		put(422, "/a/scale", scale(a, 101)),
		put(400, "/a/scale", scale(x, 1)),
		merge(200, "/a/scale", `{"spec":{"replicas":5,"odd":1}}`),
		patch(200, "/a/scale", `[{"op":"replace","path":"/spec/replicas","value":6}]`),
		get(200, "/a"),
		apply(409, "/x/scale?fieldManager=scaler", scale(x, 7)),
		apply(200, "/x/scale?fieldManager=scaler&force=true&dryRun=All", scale(x, 7)).unlike(500, "apply to `/scale`"),
		put(200, "/x/scale?fieldManager=scaler", scale(x, 7)),
		apply(409, "/x?fieldManager=two", pool(x, `"size":3`)),
		get(200, "/x"),
		apply(404, "/y/scale?fieldManager=scaler", scale(`"name":"y"`, 1)),
		post(405, "/a/scale", scale(a, 1)),
		del(405, "/a/scale"),
	}
	deletions := []poolRequest{
		del(404, "/y"),
		del(409, "/a", `{"preconditions":{"uid":"other"}}`),
		del(409, "/a", `{"preconditions":{"resourceVersion":"1"}}`),
		del(422, "/a?propagationPolicy=Odd"),
		del(422, "/a", `{"propagationPolicy":"Orphan","orphanDependents":true}`),
		del(400, "/a", "{"),
		del(200, "/b"+dry),
		del(200, "/b"+dry+"&propagationPolicy=Foreground").unlike(200, "`foregroundDeletion`"),
		del(200, "/b"+dry+"&propagationPolicy=Orphan").unlike(200, "`foregroundDeletion`"),
		del(200, "/b?gracePeriodSeconds=30&propagationPolicy=Background"),
		del(200, "/b"),
		post(409, "", pool(`"name":"b"`, "")),
		merge(422, "/b", `{"metadata":{"finalizers":["example.org/hold","example.org/more"]}}`),
		merge(200, "/b", `{"spec":{"size":2}}`),
		del(200, "?labelSelector=team=green"),
		del(400, "?fieldSelector=spec.zone=north"),
		del(200, "?fieldSelector=spec.size=3"),
		get(200, "/c"),
		merge(200, "/b", `{"metadata":{"finalizers":null}}`),
		merge(200, "/c", `{"metadata":{"finalizers":null}}`),
		del(200, "/a", `{"preconditions":{"uid":"$UID","resourceVersion":"$RV"}}`).unlike(200, "krop's finalizer"),
	}
	return slices.Concat(creates, mistakes, reads, formats, updates, subresources, deletions)
}
