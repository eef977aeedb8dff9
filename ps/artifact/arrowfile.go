package artifact

import (
	"io"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/ipc"
)

// NewArrowFile begins an Arrow file on a writer that need not seek, such as a pipe.
func NewArrowFile(to io.Writer, schema *arrow.Schema) (*ipc.FileWriter, error) {
	return ipc.NewFileWriter(&counted{to: to}, ipc.WithSchema(schema))
}
