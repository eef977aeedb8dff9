#include "go_asm.h"
#include "textflag.h"
#include "../kernel/neon_arm64.h"

// The kernels take the first eight rows of a block and then the others. R0 has the constants and R1 the factors, both for
// these rows. R2 to R7 walk along the slices of the column, and R9 counts its weights.

// LANES is the size of the type perRow.
#define LANES (4*const_BlockRows)

// WITH_CONSTANT, WITH_FACTOR and WITH_GAP set d to a op one of these. y14 is lost.
#define WITH_CONSTANT(op, d, a, at) LOAD(y14, r0, at); Y(op, d, a, y14)
#define WITH_FACTOR(op, d, a, at) LOAD(y14, r1, at); Y(op, d, a, y14)
#define WITH_GAP(op, d, a, i) WITH_FACTOR(op, d, a, (i)*LANES)

// COLUMN reads the arguments. R12 is the column, R13 the offset of the rows in their lanes, and R14 is 0 without an average.
#define COLUMN \
	MOVD c+0(FP), R12  \
	MOVD k+8(FP), R0   \
	MOVD f+16(FP), R1  \
	MOVD ZR, R13       \
	MOVD columnLanes_average(R12), R14

#define BEGIN(slice, r) \
	MOVD slice(R12), r \
	ADD  R13, r

// FIRST_WEIGHT leaves the weights in R2, the moments in R3 and R4, the average in R5, and two more slices in R6 and R7.
#define FIRST_WEIGHT(one, other) \
	BEGIN(columnLanes_w, R2)       \
	BEGIN(columnLanes_m, R3)       \
	BEGIN(columnLanes_v, R4)       \
	BEGIN(columnLanes_average, R5) \
	BEGIN(one, R6)                 \
	BEGIN(other, R7)               \
	MOVD (columnLanes_w+8)(R12), R9

#define NEXT_WEIGHT(label) \
	ADD  $LANES, R2 \
	ADD  $LANES, R3 \
	ADD  $LANES, R4 \
	ADD  $LANES, R5 \
	ADD  $LANES, R6 \
	ADD  $LANES, R7 \
	SUBS $1, R9     \
	BNE  label

#define NEXT_ROWS(label) \
	ADD $32, R0     \
	ADD $32, R1     \
	ADD $32, R13    \
	CMP $LANES, R13 \
	BNE label

// ADD_SQUARE loses x.
#define ADD_SQUARE(x, sum) Y(fmul, x, x, x); Y(fadd, sum, sum, x)

// BLEND sets the current number of a slot, and x, to kept times that number plus rest times x. Both shares lie behind r. y4 is lost.
#define BLEND(slot, r, kept, x, rest) \
	LOAD(y4, slot, 0)    \
	LOAD(y14, r, kept)   \
	Y(fmul, y4, y4, y14) \
	LOAD(y14, r, rest)   \
	Y(fmul, x, x, y14)   \
	Y(fadd, x, y4, x)    \
	STORE(x, slot, 0)

// WEIGHT_NORM turns the square of a norm into the norm, and at least the floor.
#define WEIGHT_NORM(x) Y1(fsqrt, x, x); WITH_CONSTANT(fmax, x, x, constantLanes_floor)

// TRUST turns the square of the direction's norm in x into the trust ratio. y0 to y2 are lost.
#define TRUST(weight, x) \
	Y1(fsqrt, y1, x)                               \
	Y(fdiv, x, weight, y1)                         \
	WITH_CONSTANT(fmax, x, x, constantLanes_least) \
	WITH_CONSTANT(fmin, x, x, constantLanes_most)  \
	ZERO(y0)                                       \
	Y(fcmgt, y1, y1, y0)                           \
	Y(fcmgt, y2, weight, y0)                       \
	Y(and, y1, y1, y2)                             \
	LOAD(y0, r0, constantLanes_one)                \
	Y(bif, x, y0, y1)

// func skipVector(c *columnLanes, k *constantLanes, f *gapLanes)
TEXT ·skipVector(SB), NOSPLIT, $0-24
	COLUMN

rows:
	ZERO(y6) // weight2
	ZERO(y7) // drift2
	ZERO(y8) // decay2
	FIRST_WEIGHT(columnLanes_drift, columnLanes_decay)

measure:
	LOAD(y0, r2, 0)     // w
	LOAD(y1, r4, 0)     // v
	WITH_GAP(fmul, y2, y1, const_gapEarly)
	Y1(fsqrt, y2, y2)
	WITH_CONSTANT(fadd, y2, y2, constantLanes_epsilon)
	LOAD(y3, r3, 0)
	Y(fdiv, y2, y3, y2) // drift
	STORE(y2, r6, 0)
	WITH_CONSTANT(fmul, y3, y0, constantLanes_coupled)
	Y(fmul, y3, y3, y3)
	WITH_GAP(fmul, y3, y3, const_gapMiddleRest)
	WITH_GAP(fmul, y1, y1, const_gapMiddle)
	Y(fadd, y1, y1, y3) // middle
	Y1(fsqrt, y1, y1)
	WITH_CONSTANT(fadd, y1, y1, constantLanes_epsilon)
	LOAD(y3, r0, constantLanes_pull)
	Y(fdiv, y1, y3, y1)
	WITH_CONSTANT(fadd, y1, y1, constantLanes_decay) // decay
	STORE(y1, r7, 0)
	Y(fmul, y1, y1, y0) // shrink
	ADD_SQUARE(y0, y6)
	ADD_SQUARE(y2, y7)
	ADD_SQUARE(y1, y8)
	NEXT_WEIGHT(measure)

	WEIGHT_NORM(y6)
	TRUST(y6, y7)
	WITH_GAP(fmul, y7, y7, const_gapDrift) // driftRate
	TRUST(y6, y8)
	WITH_GAP(fmul, y8, y8, const_gapRate)  // decayRate
	FIRST_WEIGHT(columnLanes_drift, columnLanes_decay)

move:
	LOAD(y1, r6, 0)
	Y(fmul, y1, y1, y7)
	LOAD(y0, r2, 0)
	Y(fsub, y0, y0, y1) // moved
	LOAD(y1, r7, 0)
	Y(fmul, y1, y1, y8)
	WITH_GAP(fmul, y1, y1, const_gapSteps)         // x
	WITH_CONSTANT(fmul, y3, y1, constantLanes_half) // half
	LOAD(y4, r0, constantLanes_one)
	Y(fadd, y2, y4, y3)
	Y(fmax, y2, y2, y1)
	Y(fdiv, y2, y0, y2) // mean
	Y(fsub, y1, y4, y3)
	ZERO(y4)
	Y(fmax, y1, y1, y4)
	Y(fmul, y1, y2, y1) // w
	STORE(y1, r2, 0)
	Y(fadd, y0, y0, y1)
	WITH_CONSTANT(fmul, y0, y0, constantLanes_half) // midway
	WITH_CONSTANT(fmul, y1, y2, constantLanes_pull)
	BLEND(r3, r1, const_gapFirst*LANES, y1, const_gapFirstRest*LANES)
	WITH_CONSTANT(fmul, y0, y0, constantLanes_coupled)
	WITH_CONSTANT(fmul, y1, y2, constantLanes_coupled)
	Y(fmul, y0, y0, y1) // penalty2
	BLEND(r4, r1, const_gapSecond*LANES, y0, const_gapSecondRest*LANES)
	CBZ R14, moved
	BLEND(r5, r1, const_gapAverage*LANES, y2, const_gapAverageRest*LANES)

moved:
	NEXT_WEIGHT(move)
	NEXT_ROWS(rows)
	RET

// func stepVector(c *columnLanes, k *constantLanes, f *updateLanes)
TEXT ·stepVector(SB), NOSPLIT, $0-24
	COLUMN

rows:
	ZERO(y6) // weight2
	ZERO(y7) // direction2
	FIRST_WEIGHT(columnLanes_g, columnLanes_g)

measure:
	LOAD(y0, r2, 0)     // w
	WITH_CONSTANT(fmul, y2, y0, constantLanes_coupled)
	LOAD(y1, r6, 0)
	Y(fadd, y1, y1, y2) // g
	LOAD(y2, r3, 0)
	WITH_FACTOR(fmul, y2, y2, updateLanes_old)
	WITH_FACTOR(fmul, y3, y1, updateLanes_fresh)
	Y(fadd, y2, y2, y3) // ahead
	Y(fmul, y3, y1, y1)
	BLEND(r3, r0, constantLanes_beta1, y1, constantLanes_rest1)
	BLEND(r4, r0, constantLanes_beta2, y3, constantLanes_rest2)
	WITH_FACTOR(fmul, y3, y3, updateLanes_correct2)
	Y1(fsqrt, y3, y3)
	WITH_CONSTANT(fadd, y3, y3, constantLanes_epsilon)
	Y(fdiv, y2, y2, y3)
	WITH_CONSTANT(fmul, y3, y0, constantLanes_decay)
	Y(fadd, y2, y2, y3) // u
	STORE(y2, r6, 0)
	ADD_SQUARE(y0, y6)
	ADD_SQUARE(y2, y7)
	NEXT_WEIGHT(measure)

	WEIGHT_NORM(y6)
	TRUST(y6, y7)
	WITH_FACTOR(fmul, y7, y7, updateLanes_rate)
	FIRST_WEIGHT(columnLanes_g, columnLanes_g)

move:
	LOAD(y1, r6, 0)
	Y(fmul, y1, y1, y7)
	LOAD(y0, r2, 0)
	Y(fsub, y0, y0, y1)
	STORE(y0, r2, 0)
	CBZ R14, moved
	BLEND(r5, r1, updateLanes_average, y0, updateLanes_averageRest)

moved:
	NEXT_WEIGHT(move)
	NEXT_ROWS(rows)
	RET
