package dataset

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/fathom-train/fathom/proto/job"
	"github.com/fathom-train/fathom/worker/dataset/internal/block"
	"github.com/fathom-train/fathom/worker/dataset/internal/schema"
)

// A worker hands its decoded blocks to the gate and the report, in one file of the disk cache: the blocks, their gob-encoded
// handOver, and the stretch of that.

const (
	// Storing a block costs about a fifth of decoding it, so a split is handed over only if the samples take that share of it.
	// They take far more of the held-out records, and must decode the training records between those.
	handedTrainingMax, handedHeldOutMax = 1 << 18, 1 << 20
	handedBytesMax                      = 512 << 20
)

// handOver lists the blocks of the file.
type handOver struct {
	// Data is the job.Data by which they were decoded, as JSON. By is as in schema.Identity.
	Data  []byte
	By    string
	Units map[unitPlace]*handedUnit
}

// unitPlace names a unit in every set of its file.
type unitPlace struct {
	File string
	Lo   int64
}

func (u *unit) place() unitPlace { return unitPlace{u.Src.Name(), u.Lo} }

type handedUnit struct {
	Records int
	// Rows and Blocks are by split. A block that is not handed over has the size 0.
	Rows   [len(schema.SplitNames)]int
	Blocks [len(schema.SplitNames)]stretch
	// Splits has the split of each record, if there is a holdout and the first pass was not shared.
	Splits []uint8
}

// handOver writes those blocks of an opened set that are in memory and worth it. The training need not wait for that.
func (s *Set) handOver(name string) {
	if s.settings.OfLog || s.settings.LabelDelay != nil { // the steps after training read other records of these
		return
	}
	h := handOver{Data: encodeSettings(s.settings), By: s.schema.Identity.By, Units: map[unitPlace]*handedUnit{}}
	var blocks []*block.Block
	var places []*stretch
	var size int64
	for split := range slices.Backward(schema.SplitNames[:]) { // the held-out records come first
		p := s.splits[schema.SplitNames[split]]
		if p == nil {
			continue
		}
		worth := p.worthHandingOver() && size+p.bytes <= handedBytesMax
		for _, u := range p.units {
			of := h.Units[u.place()]
			if of == nil {
				of = &handedUnit{Records: u.Records, Splits: s.dealt[u.place()]}
				h.Units[u.place()] = of
			}
			of.Rows[split] = u.rows
			if b := s.cache.holding(u); b != nil && worth {
				blocks = append(blocks, b)
				places = append(places, &of.Blocks[split])
				size += u.bytes
			}
		}
	}
	if len(blocks) == 0 {
		return
	}
	s.prefetching.Go(func() {
		err := s.files.HandOver(s.background, name, size, func(out io.Writer) error { return h.write(out, blocks, places) })
		if err != nil && s.background.Err() == nil {
			s.log.Warn("the decoded records are not kept in the disk cache, so the publishing gate and the report decode them again", "error", err)
		}
	})
}

func (p *Split) worthHandingOver() bool {
	if p.name != "train" {
		return p.Rows() <= handedHeldOutMax
	}
	return p.Rows() <= handedTrainingMax && p.set.schema.Negatives >= 1 // the samples have all negatives
}

// write sets the place of each block, which is a part of h.
func (h *handOver) write(out io.Writer, blocks []*block.Block, places []*stretch) error {
	var at int64
	put := func(data []byte, place *stretch) error {
		*place = stretch{at, int64(len(data)), xxh3.Hash(data)}
		at += place.Size
		_, err := out.Write(data)
		return err
	}
	var data []byte
	for i, b := range blocks {
		data = b.AppendStored(data[:0])
		if err := put(data, places[i]); err != nil {
			return err
		}
	}
	var list stretch
	if err := put(encodeGob(h), &list); err != nil {
		return err
	}
	return binary.Write(out, binary.LittleEndian, list)
}

// readHandOver returns the list of what a worker has handed over under a name, or nil if it is absent or damaged.
func (s *Set) readHandOver(name string) *handOver {
	file, _ := s.files.HandedOver(name) // the files of the data serve instead
	if file == nil {
		return nil
	}
	defer file.Close() // read only
	var list stretch
	end, err := file.Seek(-int64(binary.Size(list)), io.SeekEnd)
	if err != nil || binary.Read(file, binary.LittleEndian, &list) != nil || list.At < 0 || list.Size < 0 || list.Size != end-list.At {
		return nil
	}
	h := new(handOver)
	if data, err := list.read(file); err != nil || decodeGob(data, h) != nil {
		return nil
	}
	return h
}

// encodeSettings returns the JSON of data without their fits.
func encodeSettings(d job.Data) []byte {
	text, err := json.Marshal(d.WithoutFits())
	if err != nil {
		panic(fmt.Sprintf("worker/dataset: BUG: encode the settings of the data: %v", err))
	}
	return text
}
