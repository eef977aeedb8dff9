package drawn

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
)

// The files of a drawn job. Three in ten ids of TestFile are not in TrainFile.
const (
	TrainFile   = "train.csv"
	TestFile    = "test.csv"
	vectorsFile = "items.csv"
)

const users, items = 100, 40

const header = "user,item,city,tags,price,age,seen,slot,shown,tier,member,look,bought,spent,grade,clicked\n"

// FrequentRecord is a CSV file with one record, whose values are all frequent in TrainFile.
const FrequentRecord = header + "u0,i0,c0,t0|t8,9.5,50,i0|i1,2026-12-01 00:30:00.000,2026-12-01 05:00:00,0.90,true,0.5|1,1,9.5,a,1\n"

// Records returns a CSV file of n labeled records. The given share of its users and items is new: no
// file of another seed has them. Some values are missing.
func Records(seed uint64, n int, fresh float64) string {
	r := rand.New(rand.NewPCG(seed, 0))
	id := func(known int) int {
		id := int(float64(known) * r.Float64() * r.Float64()) // some are frequent, some rare
		if r.Float64() < fresh {
			id += 1000 * int(seed)
		}
		return id
	}
	orMissing := func(format string, a ...any) string {
		if r.IntN(20) == 0 {
			return ""
		}
		return fmt.Sprintf(format, a...)
	}
	var b strings.Builder
	b.WriteString(header)
	for range n {
		user, item, city, price := id(users), id(items), r.IntN(5), 100*r.Float64()
		z := 2*math.Sin(1.7*float64(user)) + 2*math.Sin(2.3*float64(item)) + math.Sin(float64(city)) - price/50
		clicked := 0
		if r.Float64() < 1/(1+math.Exp(-z)) {
			clicked = 1
		}
		afterwards := ",," // the labels of further tasks
		if clicked == 1 {
			afterwards = fmt.Sprintf("%d,%.1f,%c", item%2, price/50*float64(item%2), "abc"[user%3])
		}
		fmt.Fprintf(&b, "u%d,i%d,%s,%s,%s,%s,i%d|i%d,2026-12-01 0%d:30:00.000,2026-12-01 05:00:%02d,%d.90,%t,%.2f|1,%s,%d\n", user, item, orMissing("c%d", city), orMissing("t%d|t%d", r.IntN(8), 8+r.IntN(8)),
			orMissing("%.1f", price), orMissing("%d", 18+r.IntN(60)), id(items), id(items), city, item%60, city, city%2 == 0, math.Sin(float64(item)), afterwards, clicked)
	}
	return b.String()
}

// vectors returns pretrained embeddings for every other item.
func vectors() string {
	var b strings.Builder
	b.WriteString("item,v0,v1,v2,v3\n")
	for item := 0; item < items; item += 2 {
		x := float64(item)
		fmt.Fprintf(&b, "i%d,%.3f,%.3f,%.3f,%.3f\n", item, math.Sin(2.3*x)/4, math.Cos(x)/4, math.Sin(x)/4, math.Cos(5*x)/4)
	}
	return b.String()
}
