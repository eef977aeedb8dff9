package source

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"math/bits"
	"regexp"

	"github.com/fathom-train/fathom/proto/job"
)

// foreign are files that fathom does not read, and how to make them readable.
var foreign = []struct {
	is  func(head []byte) bool
	msg string
}{
	{begins("PK\x03\x04"), "the file is a ZIP archive or a workbook: unpack it, or save the sheet as CSV"},
	{begins("\xd0\xcf\x11\xe0"), "the file is a workbook of Excel: save the sheet as CSV"},
	{begins("\xfd7zXZ"), "the file is compressed with xz, want plain text: decompress it"},
	{begins("7z\xbc\xaf"), "the file is a 7z archive: unpack it"},
	{begins("version https://git-lfs"), "the file only points to the data, which Git LFS has: run git lfs pull"},
	{binaryWith("Obj\x01"), `this is an Avro file; convert it to Parquet with: python -c "import polars; polars.read_avro('FILE').write_parquet('out.parquet')"`},
	{binaryWith("ORC"), `this is an ORC file; convert it to Parquet with: python -c "import pandas; pandas.read_orc('FILE').to_parquet('out.parquet')"`},
	{isTFRecord, `this is a TFRecord file; convert its examples to JSON Lines with: python -c "import json, tensorflow as tf; ` +
		`[print(json.dumps({k: x[0] if len(x := [*v.bytes_list.value, *v.int64_list.value, *v.float_list.value]) == 1 else x ` +
		`for k, v in tf.train.Example.FromString(r.numpy()).features.feature.items()}, default=bytes.decode)) for r in tf.data.TFRecordDataset('FILE')]" > out.jsonl`},
}

// foreignText is foreign for text. Each could also be an odd CSV file, so it is read as one if the job says so.
var foreignText = []struct {
	start *regexp.Regexp
	msg   string
}{
	{regexp.MustCompile(`^\s*\[\s*\{`), `this is one JSON array; convert it to JSON Lines with: jq -c '.[]' FILE > out.jsonl`},
	{regexp.MustCompile(`^\s*\{\s*\n`), `this is JSON over several lines; convert it to JSON Lines with: jq -c . FILE > out.jsonl`},
	{regexp.MustCompile(`^(?:[-+]?[\d.]+(?: +[\d.]+){0,2} +[^\s|,;]*\|\S*|\|\w+) +\S`), vowpalWabbit},
}

// vowpalWabbit keeps the importance and the weights of namespaces, and adds up repeated features. What touches the first bar is a tag.
const vowpalWabbit = `this is Vowpal Wabbit text; convert it to JSON Lines, whose importances --weight sample_weight reads, ` +
	`with: python -c "import json, re, sys; ` +
	`head = lambda l: dict(zip(['label', 'sample_weight'], [float(x) for x in l.split('|')[0].split(' ')[:-1] if re.fullmatch('[-+.0-9eE]+', x)])); ` +
	`name, size = lambda f: f.partition(':')[0], lambda f: float(f.partition(':')[2] or 1); ` +
	`every = lambda l: [(name(n.split(' ')[0]) or 'features', name(f), size(f) * size(n.split(' ')[0])) for n in l.split('|')[1:] for f in n.partition(' ')[2].split()]; ` +
	`add = lambda r, n, f, x: r.setdefault(n, {}).update({f: r[n].get(f, 0) + x}); ` +
	`[([add(r, *e) for e in every(l)], print(json.dumps(r))) for l in sys.stdin if l.strip() for r in [{'sample_weight': 1.0, **head(l)}]]" < FILE > out.jsonl`

func begins(magic string) func([]byte) bool {
	return func(head []byte) bool { return bytes.HasPrefix(head, []byte(magic)) }
}

// binaryWith is begins for a magic number that a column's name may begin with, too. Text has no zero bytes.
func binaryWith(magic string) func([]byte) bool {
	return func(head []byte) bool { return begins(magic)(head) && bytes.IndexByte(head, 0) >= 0 }
}

func isArrow(head []byte) bool { return binaryWith("ARROW1")(head) || begins("\xff\xff\xff\xff")(head) }

// isTFRecord reports whether a file begins with a length and the masked checksum of that length.
func isTFRecord(head []byte) bool {
	return len(head) >= 12 && binary.LittleEndian.Uint32(head[8:]) == bits.RotateLeft32(crc32.Checksum(head[:8], crc32.MakeTable(crc32.Castagnoli)), -15)+0xa282ead8
}

// jsonStart matches a first line that is an object, or that begins like one and is longer than the head.
var jsonStart = regexp.MustCompile(`^\s*\{ *(?:\}|"[^\n]*": *[^\n]*\}|"[^\n\t]*": *[^\n\t]*$)[ \r]*(?:\n|$)`)

func isJSON(head []byte) bool { return jsonStart.Match(head[markBytes(head):]) }

// markBytes counts the bytes of the byte order marks that a file begins with: some programs add one each time.
func markBytes(head []byte) (n int) {
	for bytes.HasPrefix(head[n:], utf8Mark) {
		n += len(utf8Mark)
	}
	return n
}

// headBytes is as much of a file as tells its format.
const headBytes = 64 << 10

// readUpTo returns so many bytes from a place on, or fewer at the end of the file.
func readUpTo(in io.ReaderAt, at int64, size int) ([]byte, error) {
	head := make([]byte, size)
	n, err := in.ReadAt(head, at)
	if err != nil && err != io.EOF {
		return nil, fmt.Errorf("read data: %w", err)
	}
	return head[:n], nil
}

// sniff returns the format that a file begins like, "" if that says nothing, or an error if it is a foreign one.
func sniff(f *File, head []byte) (string, error) {
	for _, k := range foreign {
		if k.is(head) {
			return "", f.Bad("%s", k.msg)
		}
	}
	for _, name := range job.FormatNames(nil) {
		if is := signatures[name]; is != nil && is(head) {
			return name, nil
		}
	}
	return "", nil
}

// signatures tell formats by the start of a file.
var signatures = map[string]func(head []byte) bool{job.FormatParquet: binaryWith("PAR1"), job.FormatArrow: isArrow, job.FormatJSONL: isJSON}

// Sniff returns the format of a file if its first bytes tell it, and otherwise "". For a format that fathom recognizes
// but does not read, the error says how to convert it. With delimited, text is taken for CSV whatever it resembles.
func Sniff(f File, delimited bool) (string, error) {
	in, err := f.Open()
	if err != nil {
		return "", err
	}
	defer in.Close() // read only
	head, err := readUpTo(in, 0, headBytes)
	if err != nil {
		return "", err
	}
	for _, k := range foreignText {
		if !delimited && k.start.Match(head[markBytes(head):]) {
			return "", f.Bad("%s", k.msg)
		}
	}
	return sniff(&f, head)
}

// otherFormat says that a file has another format than the job's.
func otherFormat(f *File, format string) error {
	what := map[string]string{job.FormatParquet: "a Parquet file", job.FormatArrow: "an Arrow file", job.FormatJSONL: "JSON Lines"}[format]
	return f.Bad("this is %s: set data.format to %s", what, format)
}

// textStart skips a byte order mark and refuses files that are no text.
func textStart(in io.ReaderAt, f *File) (int64, error) {
	head, err := readUpTo(in, 0, headBytes)
	if err != nil {
		return 0, err
	}
	format, err := sniff(f, head)
	if format != "" && !job.FormatNamed(format).Text {
		err = otherFormat(f, format)
	}
	// ASCII in UTF-16 is valid UTF-8, with a zero byte in every character.
	if err == nil && bytes.IndexByte(head[:min(len(head), 2)], 0) >= 0 {
		err = notUTF8(f.Path, 1)
	}
	return int64(markBytes(head)), err
}
