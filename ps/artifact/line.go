package artifact

import (
	"context"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/ps/checkpoint"
)

const (
	// FileListName is in the folder of every line that belongs to a follower.
	FileListName = "files.json"
	// linePrefix begins the name of the folder of a labelled line. No label has the equals sign.
	linePrefix = "label="
	// lineName is the file in a model's folder that has the label of its line. The models of the main line lack it.
	lineName = "line"
)

// Line is the series of a store's models that were published under one label, or under none: the main line. All lines share the
// store's numbers. A line belongs either to one follower or to jobs that are trained once.
//
// The line of the current model is the champion, and the others are challengers. Nothing else records that, so one move of the
// store's pointer exchanges the roles, in a promotion as in a rollback.
type Line struct {
	Store string
	// Label is empty for the main line.
	Label string
}

// LineAt undoes Line.Location.
func LineAt(location string) Line {
	store, folder := checkpoint.Split(location, 1)
	if label, ok := strings.CutPrefix(folder, linePrefix); ok && CheckLabel(label) == nil {
		return Line{store, label}
	}
	return Line{Store: location}
}

// Location names the line wherever a store can be named. It is also the folder in which the line's follower keeps its files.
func (l Line) Location() string {
	if l.Label == "" {
		return l.Store
	}
	return checkpoint.Join(l.Store, linePrefix+l.Label)
}

// LineOf returns the line of a store's model.
func LineOf(ctx context.Context, place, name string) (Line, error) {
	if checkName(name) != nil {
		return Line{Store: place}, nil // a link that leads out of the store
	}
	label, err := readName(ctx, place, name+"/"+lineName)
	if absent(place, err) {
		err = nil
	}
	return Line{place, label}, err
}

// Add makes a model one of the line. It comes before the model's manifest is written.
func (l Line) Add(ctx context.Context, name string) error {
	if of, err := LineOf(ctx, l.Store, name); err != nil || of == l || l.Label == "" {
		return err
	}
	return checkpoint.WriteFileAt(ctx, l.Store, name+"/"+lineName, []byte(l.Label+"\n"))
}

// Followed reports whether the line belongs to a follower.
func (l Line) Followed(ctx context.Context) (bool, error) {
	_, err := readSmall(ctx, l.Location(), FileListName, 1)
	if absent(l.Store, err) {
		return false, nil
	}
	return err == nil, err
}

// Models returns the names of the line's complete models, withdrawn or not, the oldest first.
func (l Line) Models(ctx context.Context) (names []string, err error) {
	all, err := Models(ctx, l.Store)
	if err != nil {
		return nil, err
	}
	for _, name := range all {
		of, err := LineOf(ctx, l.Store, name)
		if err != nil {
			return nil, err
		}
		if of == l {
			names = append(names, name)
		}
	}
	return names, nil
}

// Champion returns the line of a store's current model, and the name of that model. Without one, the name is empty.
func Champion(ctx context.Context, place string) (_ Line, current string, err error) {
	current, err = (&Pointer{place, NewestName}).Model(ctx)
	if noPointer(place, err) {
		return Line{Store: place}, "", nil
	}
	if err != nil {
		return Line{}, "", err
	}
	line, err := LineOf(ctx, place, current)
	return line, current, err
}

// Role returns the label that the line's next model gets, given the champion. It is NewestName for the champion itself. The main
// line has no label of its own, so as a challenger it takes the champion's.
func (l Line) Role(champion Line) string {
	switch l.Label {
	case champion.Label:
		return NewestName
	case "":
		return champion.Label
	}
	return l.Label
}

// Pointer returns the pointer that the line's follower moves at present.
func (l Line) Pointer(ctx context.Context) (*Pointer, error) {
	champion, _, err := Champion(ctx, l.Store)
	return &Pointer{l.Store, l.Role(champion)}, err
}

// Newest returns the name of the line's model that was published last and is not withdrawn, or "".
func (l Line) Newest(ctx context.Context) (string, error) {
	champion, current, err := Champion(ctx, l.Store)
	if err != nil || champion == l {
		return current, err
	}
	names, err := l.Models(ctx) // not by its label, which people may move, and which a rollback leads to another line
	if err != nil {
		return "", err
	}
	for _, name := range slices.Backward(names) {
		if instead, err := Replacement(ctx, l.Store, name); err != nil || instead == "" {
			return name, err
		}
	}
	return "", nil
}

// JoinMainLine unstages a model that was trained once and takes the champion's place without an exchange of roles.
func JoinMainLine(ctx context.Context, place, name string) error {
	if staged, err := Staged(ctx, place, name); !staged {
		return err
	}
	line, err := LineOf(ctx, place, name)
	if err == nil && line.Label != "" {
		err = checkpoint.With(ctx, place, func(b checkpoint.Bucket) error { return b.Delete(ctx, name+"/"+lineName) })
	}
	if err != nil {
		return err
	}
	return Unstage(ctx, place, name)
}
