package distill

import (
	"cmp"
	"context"
	"slices"

	"github.com/fathom-train/fathom/compute/embedding"
	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/coordinator/frontier"
	"github.com/fathom-train/fathom/proto/job"
)

// edit changes a copy of a job.
type edit func(*job.Spec)

// Cut returns a smaller model of one of the kinds of package frontier, or nil if there is none. The seed draws its lessons.
func (t *Teacher) Cut(ctx context.Context, from *Net, kind byte, seed uint64) (*Net, error) {
	if t.scant {
		return nil, nil
	}
	var edits []edit
	var finalLoss float64
	switch kind {
	case frontier.Layers:
		if n := t.cut(from, narrowerLayers(from.Job, 2)); n != nil && t.distance(n) < t.distance(from)+cutLoss {
			return n, t.tune(ctx, n, seed)
		}
		edits = narrowerLayers(from.Job, 3)
	case frontier.Fields, frontier.Dimensions:
		edits, finalLoss = t.cheapest(from, kind)
	case frontier.Folded:
		return t.fold(ctx, from, seed)
	case frontier.Uniform:
		for i, of := range from.Plan.Tables {
			if width := of.EmbeddingWidth(); len(from.Maps[i]) > 0 && width > 1 {
				edits = append(edits, withWidth(of.Fields, (width+1)/2))
			}
		}
	}
	n := t.cut(from, edits)
	if n == nil {
		return nil, nil
	}
	n.FinalLoss += finalLoss
	return n, t.tune(ctx, n, seed)
}

// cut returns the model with those edits that its network allows, or nil if there are none.
func (t *Teacher) cut(from *Net, edits []edit) *Net {
	n := t.edited(from, edits...)
	if n == nil {
		for _, e := range edits {
			n = cmp.Or(t.edited(cmp.Or(n, from), e), n)
		}
	}
	if n == nil {
		return nil
	}
	widest := 1
	for _, of := range n.Plan.Tables {
		widest = max(widest, of.EmbeddingWidth())
	}
	if widest < n.Job.Spec.Model.EmbeddingDim {
		n = cmp.Or(t.edited(n, func(s *job.Spec) { s.Model.EmbeddingDim = widest }), n)
	}
	t.inherit(n, from)
	t.level(n)
	return n
}

// edited returns a model with its maps but without dense tensors. It is nil unless the result is a valid job whose weights
// are all part of the old model.
func (t *Teacher) edited(from *Net, edits ...edit) *Net {
	j, err := job.FromJSON(from.Spec)
	if err != nil || len(edits) == 0 {
		return nil
	}
	j.Spec.Model.NarrowInputs, j.Spec.Data.Fields = true, j.Spec.Data.ResolvedFields()
	for _, e := range edits {
		e(&j.Spec)
	}
	if j.Validate() != nil || j.WithoutUnused().Validate() != nil {
		return nil
	}
	n, err := newNet(j, frontier.Shape{FinalLoss: from.FinalLoss})
	if err != nil || len(n.Plan.Tables) == 0 {
		return nil
	}
	moves := model.NestedAxes(n.network).Moves(model.NestedAxes(from.network))
	if !slices.EqualFunc(n.network.Params(), from.network.Params(), func(a, b model.Param) bool {
		m, moved := moves[a.Name]
		return a.Name == b.Name && (moved && !m.Adds() || !moved && slices.Equal(a.Shape, b.Shape))
	}) {
		return nil
	}
	for i, of := range n.Plan.Tables {
		f := of.Fields[0]
		old := from.Plan.Fields[f][slices.IndexFunc(n.Plan.Fields[f], func(p embedding.Part) bool { return p.Table == i })].Table
		was := &from.Plan.Tables[old]
		if !slices.Equal(of.Fields, was.Fields) || of.RowsMax != was.RowsMax || len(from.Maps[old]) == 0 && of.Width != was.Width {
			return nil
		}
		var kept []float32
		for row := range slices.Chunk(from.Maps[old], was.Width) {
			for c, column := range was.Columns {
				kept, row = append(kept, row[:of.Columns[c].Width]...), row[column.Width:]
			}
		}
		n.Sources, n.Maps = append(n.Sources, from.Sources[old]), append(n.Maps, kept)
	}
	for _, c := range n.Plan.Counters {
		at := slices.IndexFunc(t.Plan.Counters, func(was embedding.Counter) bool { return was.Name == c.Name })
		n.Sources, n.Maps = append(n.Sources, len(t.Plan.Tables)+at), append(n.Maps, nil)
	}
	return n
}

// leastUnits is the width below which a layer costs next to nothing.
const leastUnits = 4

// narrowerLayers has an edit for each hidden layer, which keeps so many quarters of it.
func narrowerLayers(j *job.Job, quarters int) (edits []edit) {
	lists := func(m *model.Spec) [][]int {
		all := [][]int{m.Hidden, m.Hidden2, m.TaskHidden, m.TowerHidden, m.BottomHidden}
		for _, b := range m.Blocks {
			all = append(all, b.Hidden)
		}
		return all
	}
	for l, widths := range lists(&j.Spec.Model) {
		for i, width := range widths {
			if width > leastUnits {
				edits = append(edits, func(s *job.Spec) { lists(&s.Model)[l][i] = max(leastUnits, width*quarters/4) })
			}
		}
	}
	return edits
}

// withWidth gives the fields of a table another dimension. With 0 they keep only their first-order weights.
func withWidth(fields []int, width int) edit {
	return func(s *job.Spec) {
		for _, f := range fields {
			if s.Data.Fields[f].Share != "" {
				continue
			}
			e, name := &s.Embedding, s.Data.Fields[f].Name
			at := slices.IndexFunc(e.Fields, func(own embedding.Field) bool { return own.Name == name })
			if at < 0 {
				at, e.Fields = len(e.Fields), append(e.Fields, embedding.Field{Name: name})
			}
			if e.Fields[at].Width = width; width == 0 {
				e.Fields[at] = embedding.Field{Name: name, Method: embedding.None}
			}
		}
	}
}

// removal is a field or the last dimension of a table. Its price is the share of the loss that it adds, divided by the share
// of the model's burden that it saves.
type removal struct {
	edit
	loss, price float64
	// final is the part of the loss that only the final stage has brought.
	final float64
}

const (
	// A cut removes between these shares of the fields or dimensions. Those that stay are measured again, so that two which
	// stand in for each other are seldom both lost.
	leastShare, mostShare = 0.08, 0.5
	// Between them, it takes those whose price is below freePrice, or at most priceSpread times that at leastShare.
	freePrice, priceSpread = 1e-3, 3
	// It also ends once it is expected to raise the loss by this share.
	cutLoss = 0.006
)

// cheapest returns the fields or the dimensions to remove next.
func (t *Teacher) cheapest(n *Net, kind byte) (edits []edit, finalLoss float64) {
	all := t.removals(n, kind)
	slices.SortStableFunc(all, func(a, b removal) int { return cmp.Compare(a.price, b.price) })
	least, loss := int(leastShare*float64(len(all))), 0.0
	for i, r := range all {
		if loss += r.loss; i > least && (loss > cutLoss || r.price > max(freePrice, priceSpread*all[least].price) || float64(i) >= mostShare*float64(len(all))) {
			break
		}
		edits = append(edits, r.edit)
		finalLoss += r.final
	}
	return edits, finalLoss
}

// rowOverhead is what a row takes on the servers beside its weights, counted in weights with their optimizer state.
const rowOverhead = 4

func (t *Teacher) removals(n *Net, kind byte) (all []removal) {
	tables, total := t.importance(n)
	final, finalTotal := tables, total
	if t.Final != nil {
		final, finalTotal = t.Final.importance(n)
	}
	// lossOf is that of removing the numbers [from, to) of a table's column, after the later ones.
	lossOf := func(table, column, from, to int) (loss, news float64) {
		m, f := tables[table][column], final[table][column]
		news = excess((f.loss(from, 0)-f.loss(to, 0))/finalTotal, max(0, m.loss(from, 0)-m.loss(to, 0))/total)
		return (m.loss(from, t.trust)-m.loss(to, t.trust))/total + news, news
	}
	rows := func(table int) float64 { return float64(t.Artifact.Manifest.Tables[n.Sources[table]].Rows) }
	// By table: its memory on the servers, with the counts of its field.
	memory, allMemory, allDims := make([]float64, len(tables)), tiny, tiny
	for i, of := range n.Plan.Tables {
		memory[i] = rows(i) * float64(of.Width+rowOverhead)
		for _, c := range n.Plan.StatisticsOf(of.Fields[0]) {
			memory[i] += rows(len(tables)+c) * (embedding.CounterWidth/3 + rowOverhead) / float64(len(n.Plan.Counters[c].Statistics))
		}
		allMemory, allDims = allMemory+memory[i], allDims+float64(of.Width*len(of.Fields))
	}
	data := n.Job.Spec.Data
	fields := data.ResolvedFields()
	for i, of := range n.Plan.Tables {
		f := of.Fields[0]
		needed := len(of.Fields) > 1 || fields[f].Sequence != "" || data.Retrieval() != nil && f == data.ItemID()
		needed = needed || fields[f].ScoringValue != "" // a later training of this shape must still learn its bias
		switch {
		case tables[i] == nil:
		case kind == frontier.Dimensions:
			least, price, saved := 0, -1.0, (float64(len(of.Fields))/allDims+rows(i)/allMemory)/3
			if needed || of.RowsMax > 0 || of.Width == of.EmbeddingWidth() {
				least = 1
			}
			for width := of.EmbeddingWidth() - 1; width >= least; width-- {
				loss, news := lossOf(i, n.embeddingColumn(), width, width+1)
				price = max(price, loss/saved) // the later ones go first
				all = append(all, removal{withWidth(of.Fields, width), loss, price, news})
			}
		case !needed:
			loss, saved := 0.0, (1/float64(len(tables))+float64(of.Width)/allDims+memory[i]/allMemory)/3
			news := 0.0
			for column, m := range tables[i] {
				ofColumn, newsOfColumn := lossOf(i, column, 0, m.dim)
				loss += ofColumn
				news += newsOfColumn
			}
			all = append(all, removal{func(s *job.Spec) { s.Data.Fields[f].Unused = true }, loss, loss / saved, news})
		}
	}
	return all
}
