package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fathom-train/fathom/compute/model"
	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/proto/text/show"
)

// drawing is a picture of a network, in which the data flow downward.
type drawing struct {
	Width, Height, BoxWidth, BoxHeight int
	Boxes                              []box
	// Edges are SVG paths.
	Edges []string
	Note  string
}

// box is a block, with its upper left corner.
type box struct {
	X, Y                    int
	Name, What, Cost, Title string
	// Class marks where the data enter, and where the logits leave.
	Class string
}

const (
	boxWidth, boxHeight, boxGap, levelGap = 168, 58, 14, 38
	// boxesMax is how many blocks can still be told apart.
	boxesMax = 120
)

// networkOf draws the network of a job. It returns nil for a job of another version that this one cannot read.
func networkOf(spec []byte) *drawing {
	j, err := job.FromJSON(spec)
	if err != nil {
		return nil
	}
	net, err := j.Network()
	if err != nil {
		return nil
	}
	blocks := model.Describe(net)
	d := &drawing{BoxWidth: boxWidth, BoxHeight: boxHeight}
	var parameters, flops uint64
	for _, b := range blocks {
		parameters, flops = parameters+uint64(b.Parameters), flops+uint64(b.FLOPs)
	}
	d.Note = fmt.Sprintf("Model %s has %d blocks with %s parameters besides the embeddings, and takes about %s FLOPs to score a record. fathom job explain --network prints it for editing.",
		j.Spec.Model.Name, len(blocks), show.Grouped(parameters), show.Grouped(flops))
	if len(blocks) <= boxesMax {
		d.place(levelsOf(blocks))
	}
	return d
}

// spot is a place on a level. It has a block, or lets the result of one pass to a lower level.
type spot struct {
	block   *model.BlockInfo
	passing bool
}

// levelsOf puts every block one level above the first one that reads it.
func levelsOf(blocks []model.BlockInfo) [][]spot {
	height, lowest := map[string]int{}, map[string]int{} // above the last level
	var levels [][]spot
	for i, b := range slices.Backward(blocks) {
		own := height[b.Name]
		if own == len(levels) {
			levels = append(levels, nil)
		}
		for h := lowest[b.Name]; h <= own; h++ {
			levels[h] = slices.Insert(levels[h], 0, spot{&blocks[i], h < own})
		}
		for _, in := range b.Inputs {
			height[in], lowest[in] = max(height[in], own+1), min(cmp.Or(lowest[in], own+1), own+1)
		}
	}
	slices.Reverse(levels)
	return levels
}

func (s spot) width() int {
	if s.passing {
		return 2 * boxGap
	}
	return boxWidth + boxGap
}

func (d *drawing) place(levels [][]spot) {
	widths := make([]int, len(levels))
	for l, level := range levels {
		for _, s := range level {
			widths[l] += s.width()
		}
	}
	d.Width, d.Height = slices.Max(widths), len(levels)*(boxHeight+levelGap)-levelGap+2
	var above map[string]int // where results leave the level before
	for l, level := range levels {
		x, y, here := (d.Width-widths[l])/2, 1+l*(boxHeight+levelGap), map[string]int{}
		for _, s := range level {
			middle, inputs := x+s.width()/2, s.block.Inputs
			if s.passing {
				inputs, d.Edges = []string{s.block.Name}, append(d.Edges, fmt.Sprintf("M%d %dv%d", middle, y, boxHeight))
			} else {
				d.Boxes = append(d.Boxes, boxOf(s.block, x+boxGap/2, y, l == len(levels)-1))
			}
			for _, in := range inputs {
				d.Edges = append(d.Edges, fmt.Sprintf("M%[1]d %[3]dC%[1]d %[4]d %[2]d %[4]d %[2]d %[5]d", above[in], middle, y-levelGap, y-levelGap/2, y))
			}
			here[s.block.Name], x = middle, x+s.width()
		}
		above = here
	}
}

func boxOf(b *model.BlockInfo, x, y int, last bool) box {
	out := box{X: x, Y: y, Name: show.Clip(b.Name, 23), What: b.Type + " " + strings.Replace(b.Shape, "events of", "x", 1), Cost: show.Clip(strings.Join(b.Fields, ", "), 24),
		Title: fmt.Sprintf("%s: %s FLOPs for a record", b.Name, show.Grouped(uint64(b.FLOPs)))}
	if b.Parameters > 0 {
		out.Cost = "parameters: " + show.Grouped(uint64(b.Parameters))
	}
	if last || b.Task != "" {
		out.Class = "logits"
	} else if len(b.Inputs) == 0 {
		out.Class = "source"
	}
	return out
}
