package coordinator

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	pb "google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fathom-train/fathom/proto"
	"github.com/fathom-train/fathom/proto/identity"
)

// Errors, notices and reasons may quote a job's data, and reach many members of the answers. So an answer for somebody who may not
// see those data has all its texts cut, and a new member needs no thought.

// shownTo returns an answer about the data of an owner as the caller may see it. The owner is empty if only admins may see them.
func shownTo[M pb.Message](ctx context.Context, owner string, answer M) M {
	if callerOf(ctx).SeesData(owner) {
		return answer
	}
	answer = pb.CloneOf(answer) // it may share parts with the leader's state
	cutTexts(answer.ProtoReflect())
	return answer
}

func cutTexts(m protoreflect.Message) {
	for field, value := range m.Range {
		switch {
		case field.IsMap(): // they have only numbers
		case field.IsList():
			list := value.List()
			for i := range list.Len() {
				list.Set(i, cutValue(list.Get(i)))
			}
		default:
			m.Set(field, cutValue(value))
		}
	}
}

func cutValue(value protoreflect.Value) protoreflect.Value {
	switch v := value.Interface().(type) {
	case string:
		return protoreflect.ValueOfString(identity.WithoutData(v))
	case protoreflect.Message:
		cutTexts(v)
	}
	return value
}

// followerShownTo is shownTo for the follower, whose history is JSON and says why days have failed.
func followerShownTo(ctx context.Context, f *proto.Follower) (*proto.Follower, error) {
	f = shownTo(ctx, "", f)
	if callerOf(ctx).SeesData("") || len(f.GetHistory()) == 0 {
		return f, nil
	}
	var history any
	decoder := json.NewDecoder(bytes.NewReader(f.GetHistory()))
	decoder.UseNumber()
	err := decoder.Decode(&history)
	if err == nil {
		f.History, err = json.Marshal(cutJSON(history))
	}
	if err != nil {
		return nil, fmt.Errorf("the follower's history: %w", err)
	}
	return f, nil
}

func cutJSON(value any) any {
	switch v := value.(type) {
	case string:
		return identity.WithoutData(v)
	case []any:
		for i, element := range v {
			v[i] = cutJSON(element)
		}
	case map[string]any:
		for name, member := range v {
			v[name] = cutJSON(member)
		}
	}
	return value
}
