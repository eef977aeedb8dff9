// skipLanes and stepLanes for vectors of any width. lanes_amd64.s includes this file once for each, and defines the names
// of the functions, the registers V0 to V8, VECTOR as the bytes of one, and the macro UNLESS_POSITIVE.
//
// AX has the constants, BX the factors and DX the offset of a vector in its lanes. CX is the offset of that vector of the
// current weight, and R13 is where the weights end.

TEXT SKIP(SB), NOSPLIT, $0-24
	COLUMN
	MOVQ columnLanes_drift(CX), R11
	MOVQ columnLanes_decay(CX), R12

vector:
	VXORPS V6, V6, V6    // weight2
	VXORPS V7, V7, V7    // drift2
	VXORPS V8, V8, V8 // decay2
	MOVQ   DX, CX

measure:
	VMOVUPS (SI)(CX*1), V0        // w
	VMOVUPS (R9)(CX*1), V1        // v
	VMULPS  GAP(const_gapEarly), V1, V2
	VSQRTPS V2, V2
	VADDPS  CONSTANT(constantLanes_epsilon), V2, V2
	VMOVUPS (R8)(CX*1), V3
	VDIVPS  V2, V3, V2            // drift
	VMOVUPS V2, (R11)(CX*1)
	VMULPS  CONSTANT(constantLanes_coupled), V0, V3
	VMULPS  V3, V3, V3
	VMULPS  GAP(const_gapMiddleRest), V3, V3
	VMULPS  GAP(const_gapMiddle), V1, V1
	VADDPS  V3, V1, V1            // middle
	VSQRTPS V1, V1
	VADDPS  CONSTANT(constantLanes_epsilon), V1, V1
	VMOVUPS CONSTANT(constantLanes_pull), V3
	VDIVPS  V1, V3, V1
	VADDPS  CONSTANT(constantLanes_decay), V1, V1 // decay
	VMOVUPS V1, (R12)(CX*1)
	VMULPS  V0, V1, V1            // shrink
	ADD_SQUARE(V0, V6)
	ADD_SQUARE(V2, V7)
	ADD_SQUARE(V1, V8)
	NEXT_WEIGHT(measure)

	WEIGHT_NORM(V6)
	TRUST(V6, V7)
	VMULPS GAP(const_gapDrift), V7, V7  // driftRate
	TRUST(V6, V8)
	VMULPS GAP(const_gapRate), V8, V8 // decayRate
	MOVQ   DX, CX

move:
	VMULPS  (R11)(CX*1), V7, V1
	VMOVUPS (SI)(CX*1), V0
	VSUBPS  V1, V0, V0            // moved
	VMULPS  (R12)(CX*1), V8, V1
	VMULPS  GAP(const_gapSteps), V1, V1 // x
	VMULPS  CONSTANT(constantLanes_half), V1, V3 // half
	VMOVUPS CONSTANT(constantLanes_one), V4
	VADDPS  V3, V4, V2
	VMAXPS  V1, V2, V2
	VDIVPS  V2, V0, V2            // mean
	VSUBPS  V3, V4, V1
	VXORPS  V4, V4, V4
	VMAXPS  V1, V4, V1
	VMULPS  V1, V2, V1            // w
	VMOVUPS V1, (SI)(CX*1)
	VADDPS  V1, V0, V0
	VMULPS  CONSTANT(constantLanes_half), V0, V0 // midway
	VMULPS  CONSTANT(constantLanes_pull), V2, V1
	BLEND(R8, GAP(const_gapFirst), V1, GAP(const_gapFirstRest))
	VMULPS  CONSTANT(constantLanes_coupled), V0, V0
	VMULPS  CONSTANT(constantLanes_coupled), V2, V1
	VMULPS  V1, V0, V0            // penalty2
	BLEND(R9, GAP(const_gapSecond), V0, GAP(const_gapSecondRest))
	TESTQ   R10, R10
	JZ      moved
	BLEND(R10, GAP(const_gapAverage), V2, GAP(const_gapAverageRest))

moved:
	NEXT_WEIGHT(move)
	NEXT_VECTOR(vector)
	VZEROUPPER
	RET

TEXT STEP(SB), NOSPLIT, $0-24
	COLUMN
	MOVQ columnLanes_g(CX), R11

vector:
	VXORPS V6, V6, V6 // weight2
	VXORPS V7, V7, V7 // direction2
	MOVQ   DX, CX

measure:
	VMOVUPS (SI)(CX*1), V0        // w
	VMULPS  CONSTANT(constantLanes_coupled), V0, V1
	VADDPS  (R11)(CX*1), V1, V1   // g
	VMOVUPS (R8)(CX*1), V2
	VMULPS  FACTOR(updateLanes_old), V2, V2
	VMULPS  FACTOR(updateLanes_fresh), V1, V3
	VADDPS  V3, V2, V2            // ahead
	VMULPS  V1, V1, V3
	BLEND(R8, CONSTANT(constantLanes_beta1), V1, CONSTANT(constantLanes_rest1))
	BLEND(R9, CONSTANT(constantLanes_beta2), V3, CONSTANT(constantLanes_rest2))
	VMULPS  FACTOR(updateLanes_correct2), V3, V3
	VSQRTPS V3, V3
	VADDPS  CONSTANT(constantLanes_epsilon), V3, V3
	VDIVPS  V3, V2, V2
	VMULPS  CONSTANT(constantLanes_decay), V0, V3
	VADDPS  V3, V2, V2            // u
	VMOVUPS V2, (R11)(CX*1)
	ADD_SQUARE(V0, V6)
	ADD_SQUARE(V2, V7)
	NEXT_WEIGHT(measure)

	WEIGHT_NORM(V6)
	TRUST(V6, V7)
	VMULPS FACTOR(updateLanes_rate), V7, V7
	MOVQ   DX, CX

move:
	VMULPS  (R11)(CX*1), V7, V1
	VMOVUPS (SI)(CX*1), V0
	VSUBPS  V1, V0, V0
	VMOVUPS V0, (SI)(CX*1)
	TESTQ   R10, R10
	JZ      moved
	BLEND(R10, FACTOR(updateLanes_average), V0, FACTOR(updateLanes_averageRest))

moved:
	NEXT_WEIGHT(move)
	NEXT_VECTOR(vector)
	VZEROUPPER
	RET

#undef SKIP
#undef STEP
#undef VECTOR
#undef UNLESS_POSITIVE
#undef V0
#undef V1
#undef V2
#undef V3
#undef V4
#undef V5
#undef V6
#undef V7
#undef V8
