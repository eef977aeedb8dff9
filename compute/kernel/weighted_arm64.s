#include "textflag.h"
#include "neon_arm64.h"

// HOLD loads the arguments, which the two functions share, and the columns of the vector into y0, y1 and y2. R0, R3 and R4 point
// at these, and R2, R5 and R6 at the same columns of x. Where they overlap, an element gets the same bits twice.
#define HOLD \
	MOVD held+0(FP), R0     \
	MOVD weights+8(FP), R1  \
	MOVD x+16(FP), R2       \
	MOVD n+24(FP), R9       \
	MOVD width+32(FP), R8   \
	MOVD columns+40(FP), R7 \
	SUB  $8, R7             \
	MOVD $8, R10            \
	CMP  R7, R10            \
	CSEL GT, R7, R10, R10   \
	ADD  R10<<2, R0, R3     \
	ADD  R7<<2, R0, R4      \
	ADD  R10<<2, R2, R5     \
	ADD  R7<<2, R2, R6      \
	LOAD(y0, r0, 0)         \
	LOAD(y1, r3, 0)         \
	LOAD(y2, r4, 0)         \
	LSL  $2, R8             \
	NANS

// ROW loads the next weight into y6, and the columns of the next row into y3, y4 and y5.
#define ROW \
	VLD1R   (R1), [V12.S4]    \
	VLD1R.P 4(R1), [V13.S4]   \
	LOAD(y3, r2, 0)           \
	LOAD(y4, r5, 0)           \
	LOAD(y5, r6, 0)

#define NEXT(label) ADD R8, R2; ADD R8, R5; ADD R8, R6; SUBS $1, R9; BNE label
#define AXPY(y, x) Y(fmul, y7, y6, x); Y(fadd, y, y, y7)
#define PUT(y, r) CANONICAL(y); STORE(y, r, 0)

// func addWeightedVector(held, weights, x *float32, n, width, columns int)
TEXT ·addWeightedVector(SB), NOSPLIT, $0-48
	HOLD

row:
	ROW
	AXPY(y0, y3)
	AXPY(y1, y4)
	AXPY(y2, y5)
	NEXT(row)
	PUT(y0, r0)
	PUT(y1, r3)
	PUT(y2, r4)
	RET

// func addOuterVector(held, weights, x *float32, n, width, columns int)
TEXT ·addOuterVector(SB), NOSPLIT, $0-48
	HOLD

row:
	ROW
	AXPY(y3, y0)
	AXPY(y4, y1)
	AXPY(y5, y2)
	PUT(y3, r2)
	PUT(y4, r5)
	PUT(y5, r6)
	NEXT(row)
	RET
