package kernel

// Dice is the backward pass through the scores of DIN's attention. The score of a row s [m] is
//
//	Weight . y,  with y = s * (Alpha + Rest*open) and open = sigmoid((s - Mean)*Inverse)
//
// Every member has one value for each column. The gradient takes two passes over the rows, because the statistics cover all
// rows. Both passes work out what they need from s and open, which is cheaper than storing it.
type Dice struct {
	Mean, Inverse, Alpha, Rest, Weight []float32
	// AddSums adds to the gradients of Weight and Alpha, and to the sums of Norm.GradSums.
	DWeight, DAlpha, DGamma, DBeta []float32
	// InputGrad reads the factors of Norm.InputGrad.
	Slope, Shift, Scale []float32
}

// AddSums adds the rows of s and open [len(dScores), m] to the four sums, in ascending order. DWeight is a chain of fused
// multiply-adds, as in a matrix product.
func (c *Dice) AddSums(dScores, s, open []float32) {
	m, done := c.shape(dScores, s, open)
	check("Dice.AddSums", 4*m, len(c.DWeight)+len(c.DAlpha)+len(c.DGamma)+len(c.DBeta))
	for j := 0; j < done; j += vector {
		diceSumsVector(c, j, &dScores[0], &s[j], &open[j], len(dScores), m)
	}
	for i := 0; done < m && i < len(dScores); i++ {
		for j := done; j < m; j++ {
			x, gate := s[i*m+j], open[i*m+j]
			dAlpha := alphaGrad(float32(dScores[i]*c.Weight[j]), x, gate)
			dNormal := float32(dAlpha * gate)
			c.DWeight[j] = FMA(dScores[i], float32(x*c.factor(j, gate)), c.DWeight[j])
			c.DAlpha[j] = Canonical(c.DAlpha[j] + dAlpha)
			c.DGamma[j] = Canonical(c.DGamma[j] + float32(dNormal*c.normal(j, x)))
			c.DBeta[j] = Canonical(c.DBeta[j] + dNormal)
		}
	}
}

// InputGrad sets ds to the gradient of s.
func (c *Dice) InputGrad(ds, dScores, s, open []float32) {
	m, done := c.shape(dScores, s, open)
	check("Dice.InputGrad", len(ds), len(s))
	check("Dice.InputGrad", 3*m, len(c.Slope)+len(c.Shift)+len(c.Scale))
	for j := 0; j < done; j += vector {
		diceGradVector(c, j, &dScores[0], &s[j], &open[j], len(dScores), m, &ds[j])
	}
	for i := 0; done < m && i < len(dScores); i++ {
		for j := done; j < m; j++ {
			x, gate := s[i*m+j], open[i*m+j]
			dy := float32(dScores[i] * c.Weight[j])
			dNormal := float32(alphaGrad(dy, x, gate) * gate)
			throughGate := float32((float32(c.normal(j, x)*c.Slope[j]) + c.Shift[j] + dNormal) * c.Scale[j])
			ds[i*m+j] = Canonical(float32(dy*c.factor(j, gate)) + throughGate)
		}
	}
}

// shape returns the number of columns, and how many of them the vector code takes.
func (c *Dice) shape(dScores, s, open []float32) (m, columns int) {
	m = len(c.Mean)
	check("Dice", 4*m, len(c.Inverse)+len(c.Alpha)+len(c.Rest)+len(c.Weight))
	check("Dice", len(s), len(dScores)*m)
	check("Dice", len(open), len(s))
	_, columns = rowsOf("Dice", s, m)
	return m, columns
}

func (c *Dice) normal(j int, x float32) float32 { return float32((x - c.Mean[j]) * c.Inverse[j]) }

func (c *Dice) factor(j int, gate float32) float32 { return float32(gate*c.Rest[j]) + c.Alpha[j] }

// alphaGrad is dy*x*(1 - gate).
func alphaGrad(dy, x, gate float32) float32 {
	dFactor := float32(dy * x)
	return dFactor - float32(dFactor*gate)
}
