package budget

import (
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/fathom-train/fathom/coordinator/frontier"
)

func debugPoint(p frontier.Point, began time.Time) {
	if os.Getenv("K_V") == "" {
		return
	}
	var u syscall.Rusage
	syscall.Getrusage(0, &u)
	d := ""
	for _, f := range p.Fields {
		if len(p.Fields) < 45 {
			d += fmt.Sprint(f.Dimension, " ")
		}
	}
	fmt.Fprintf(os.Stderr, "%5.1f %-14s %-22s sl %.4f tl %.4f B %d/%d srv %d ns %d %v short %.2f d %+.4f±%.4f F%d %s%s\n", float64(u.Utime.Nano()+u.Stime.Nano())/1e9, p.Method, p.Cuts, p.ShapeLoss, p.TableLoss, p.Bytes, p.TableBytes, p.ServerBytes/1000, p.Cost, p.Hidden, p.Shortfall, p.Score.Difference, p.Score.Margin, len(p.Fields), d, p.Refused)
}
