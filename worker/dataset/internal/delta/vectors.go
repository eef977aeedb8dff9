package delta

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"
	"path/filepath"
	"strings"

	"github.com/RoaringBitmap/roaring/v2"
)

// Vector describes a deletion vector, the set of the rows of a data file that no longer count. The zero value is none.
type Vector struct {
	StorageType, PathOrInlineDv      string
	Offset, SizeInBytes, Cardinality int64
}

// same reports whether two actions mean the same vector.
func (v Vector) same(other Vector) bool {
	return v.PathOrInlineDv == other.PathOrInlineDv && v.Offset == other.Offset
}

// IsVectorFile reports whether a path is named like a file of deletion vectors.
func IsVectorFile(p string) bool {
	return strings.HasPrefix(path.Base(p), "deletion_vector_") && path.Ext(p) == ".bin"
}

var errDamaged = errors.New("it is damaged")

// Rows returns the numbers of the deleted rows. read gets a path below the table's folder, or an absolute URI.
func (v Vector) Rows(read Read) (*roaring.Bitmap, error) {
	var data []byte
	load := func(in io.ReaderAt, size int64) (err error) {
		data, err = v.stored(in, size)
		return err
	}
	var err error
	switch text := v.PathOrInlineDv; v.StorageType {
	case "i":
		data = z85(text)
	case "p":
		err = read(text, load)
	case "u": // a folder, which may be left out, and a UUID
		at := max(0, len(text)-20)
		id := z85(text[at:])
		if len(id) != 16 || at > 0 && !filepath.IsLocal(text[:at]) {
			return nil, errDamaged
		}
		err = read(path.Join(text[:at], fmt.Sprintf("deletion_vector_%x-%x-%x-%x-%x.bin", id[:4], id[4:6], id[6:8], id[8:10], id[10:])), load)
	default:
		err = unsupported(fmt.Sprintf("storage type %q", v.StorageType))
	}
	if err != nil {
		return nil, err
	}
	return v.decode(data)
}

// stored returns the vector's bytes from its file, where they lie between their length and their checksum.
func (v Vector) stored(in io.ReaderAt, size int64) ([]byte, error) {
	at, n := cmp.Or(v.Offset, 1), v.SizeInBytes
	if at < 0 || at > size || n < 0 || n > size-at-8 {
		return nil, errors.New("its file is cut off")
	}
	b := make([]byte, n+8)
	if got, err := in.ReadAt(b, at); got < len(b) {
		return nil, err
	}
	if int64(binary.BigEndian.Uint32(b)) != n || binary.BigEndian.Uint32(b[4+n:]) != crc32.ChecksumIEEE(b[4:4+n]) {
		return nil, errors.New("its checksum is wrong")
	}
	return b[4 : 4+n], nil
}

// A vector has a magic number and then one bitmap for every 2^32 rows. No data file needs a second one.
const (
	magic     = "\xd1\xd3\x39\x64"
	noBitmap  = magic + "\x00\x00\x00\x00\x00\x00\x00\x00"
	oneBitmap = magic + "\x01\x00\x00\x00\x00\x00\x00\x00" + "\x00\x00\x00\x00"
)

func (v Vector) decode(data []byte) (*roaring.Bitmap, error) {
	rows := roaring.New()
	if string(data) != noBitmap {
		bitmap, ok := bytes.CutPrefix(data, []byte(oneBitmap))
		if !ok {
			return nil, errors.New("it is damaged, or has a format that fathom does not know")
		}
		if err := rows.UnmarshalBinary(bitmap); err != nil {
			return nil, fmt.Errorf("%w: %v", errDamaged, err)
		}
	}
	// The library's own validation also refuses sound bitmaps that could have been smaller.
	count, last := int64(0), int64(-1)
	checked := roaring.New()
	rows.Iterate(func(row uint32) bool {
		if int64(row) <= last || count > v.Cardinality {
			count = -1
			return false
		}
		checked.Add(row)
		count, last = count+1, int64(row)
		return true
	})
	if count < 0 || count != v.Cardinality {
		return nil, fmt.Errorf("%w: it does not have the %d rows that the log says", errDamaged, v.Cardinality)
	}
	return checked, nil
}

const z85Digits = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#"

// z85 decodes ZeroMQ's variant of base 85. It returns nil for other text.
func z85(text string) (data []byte) {
	var word uint32
	for i := range len(text) {
		digit := strings.IndexByte(z85Digits, text[i])
		if digit < 0 {
			return nil
		}
		if word = 85*word + uint32(digit); i%5 == 4 {
			data, word = binary.BigEndian.AppendUint32(data, word), 0
		}
	}
	return data
}
