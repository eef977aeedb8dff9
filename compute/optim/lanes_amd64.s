#include "go_asm.h"
#include "textflag.h"

// LANES is the size of the type perRow.
#define LANES (4*const_BlockRows)

#define CONSTANT(at) at(AX)(DX*1)
#define FACTOR(at) at(BX)(DX*1)
#define GAP(i) (i*LANES)(BX)(DX*1)

// COLUMN reads the arguments. It leaves the column in CX, its weights in SI, its moments in R8 and R9 and its average in R10.
#define COLUMN \
	MOVQ  c+0(FP), CX                  \
	MOVQ  k+8(FP), AX                  \
	MOVQ  f+16(FP), BX                 \
	MOVQ  columnLanes_w(CX), SI        \
	MOVQ  columnLanes_m(CX), R8        \
	MOVQ  columnLanes_v(CX), R9        \
	MOVQ  columnLanes_average(CX), R10 \
	MOVQ  (columnLanes_w+8)(CX), R13   \
	IMULQ $LANES, R13                  \
	XORL  DX, DX

#define NEXT_WEIGHT(label) \
	ADDQ $LANES, CX \
	CMPQ CX, R13    \
	JLT  label

#define NEXT_VECTOR(label) \
	ADDQ $VECTOR, DX \
	CMPQ DX, $LANES  \
	JLT  label

// ADD_SQUARE loses x.
#define ADD_SQUARE(x, sum) \
	VMULPS x, x, x \
	VADDPS x, sum, sum

// BLEND sets the current number of a slot, and x, to kept times that number plus rest times x. V4 is lost.
#define BLEND(slot, kept, x, rest) \
	VMOVUPS (slot)(CX*1), V4 \
	VMULPS  kept, V4, V4     \
	VMULPS  rest, x, x       \
	VADDPS  x, V4, x         \
	VMOVUPS x, (slot)(CX*1)

// WEIGHT_NORM turns the square of a norm into the norm, and at least the floor. Of two operands of which one is NaN,
// VMAXPS and VMINPS give the first one named here.
#define WEIGHT_NORM(x) \
	VSQRTPS x, x                              \
	VMOVUPS CONSTANT(constantLanes_floor), V0 \
	VMAXPS  x, V0, x

// TRUST turns the square of the direction's norm in x into the trust ratio. V0 to V5 are lost.
#define TRUST(weight, x) \
	VSQRTPS x, V1                             \
	VDIVPS  V1, weight, x                     \
	VMOVUPS CONSTANT(constantLanes_least), V0 \
	VMAXPS  x, V0, x                          \
	VMOVUPS CONSTANT(constantLanes_most), V0  \
	VMINPS  x, V0, x                          \
	VMOVUPS CONSTANT(constantLanes_one), V0   \
	VXORPS  V5, V5, V5                        \
	UNLESS_POSITIVE(weight, V1, x)

#define SKIP ·skipAVX2
#define STEP ·stepAVX2
#define VECTOR 32
#define V0 Y0
#define V1 Y1
#define V2 Y2
#define V3 Y3
#define V4 Y4
#define V5 Y5
#define V6 Y6
#define V7 Y7
#define V8 Y8

// UNLESS_POSITIVE replaces x by V0 unless both a and b are above V5.
#define UNLESS_POSITIVE(a, b, x) \
	VCMPPS    $1, a, V5, V2 \
	VCMPPS    $1, b, V5, V3 \
	VANDPS    V3, V2, V2    \
	VBLENDVPS V2, x, V0, x

#include "lanes_amd64.h"

#define SKIP ·skipAVX512
#define STEP ·stepAVX512
#define VECTOR 64
#define V0 Z0
#define V1 Z1
#define V2 Z2
#define V3 Z3
#define V4 Z4
#define V5 Z5
#define V6 Z6
#define V7 Z7
#define V8 Z8

#define UNLESS_POSITIVE(a, b, x) \
	VCMPPS    $1, a, V5, K1     \
	VCMPPS    $1, b, V5, K1, K2 \
	VBLENDMPS x, V0, K2, x

#include "lanes_amd64.h"
