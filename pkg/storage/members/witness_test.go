package members

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

func TestAnAnswerThatWasOvertakenProvesNoLoss(t *testing.T) {
	w := newWitness("/id")
	beforeTheID := w.known()
	newer := &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 9}, Kvs: []*mvccpb.KeyValue{{Value: []byte("ours")}}}
	older := &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 1}}
	for _, answer := range []*pb.RangeResponse{newer, older} {
		if err := w.checkID(beforeTheID, answer); err != nil {
			t.Fatal(err)
		}
	}
	if w.checkID(w.known(), older) == nil {
		t.Error("the same answer to a later read is no proof either")
	}
}
