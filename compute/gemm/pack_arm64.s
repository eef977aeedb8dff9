#include "go_asm.h"
#include "textflag.h"
#include "../kernel/neon_arm64.h"

// TRANSPOSE turns the four rows in a, b, c and d into their columns, in w, x, y and z.
#define TRANSPOSE(a, b, c, d, w, x, y, z) \
	VTRN1 b.S4, a.S4, V16.S4     \
	VTRN2 b.S4, a.S4, V17.S4     \
	VTRN1 d.S4, c.S4, V18.S4     \
	VTRN2 d.S4, c.S4, V19.S4     \
	VTRN1 V18.D2, V16.D2, w.D2   \
	VTRN1 V19.D2, V17.D2, x.D2   \
	VTRN2 V18.D2, V16.D2, y.D2   \
	VTRN2 V19.D2, V17.D2, z.D2

// NEXTROW sets to to the row behind from. Past the last row, the stride in R3 becomes 0.
#define NEXTROW(from, to) \
	SUBS $1, R4         \
	CSEL EQ, ZR, R3, R3 \
	ADD  R3<<2, from, to

// func transposeVector(dst *float32, width int, src *float32, stride, rows, k int)
TEXT ·transposeVector(SB), NOSPLIT, $0-48
	MOVD dst+0(FP), R0
	MOVD width+8(FP), R1
	MOVD src+16(FP), R10
	MOVD stride+24(FP), R3
	MOVD rows+32(FP), R4
	MOVD k+40(FP), R9
	LSL  $2, R1
	NEXTROW(R10, R11)
	NEXTROW(R11, R12)
	NEXTROW(R12, R13)
	NEXTROW(R13, R14)
	NEXTROW(R14, R15)
	NEXTROW(R15, R16)
	NEXTROW(R16, R17)

four:
	FMOVQ.P 16(R10), F8
	FMOVQ.P 16(R11), F9
	FMOVQ.P 16(R12), F10
	FMOVQ.P 16(R13), F11
	FMOVQ.P 16(R14), F12
	FMOVQ.P 16(R15), F13
	FMOVQ.P 16(R16), F14
	FMOVQ.P 16(R17), F15
	TRANSPOSE(V8, V9, V10, V11, V0, V2, V4, V6)
	TRANSPOSE(V12, V13, V14, V15, V1, V3, V5, V7)
	STORE(y0, r0, 0); ADD R1, R0
	STORE(y1, r0, 0); ADD R1, R0
	STORE(y2, r0, 0); ADD R1, R0
	STORE(y3, r0, 0); ADD R1, R0
	SUBS    $4, R9
	BNE     four
	RET

// func packStripsVector(dst *float32, step int, src *float32, stride, strips, columns int, wide bool)
TEXT ·packStripsVector(SB), NOSPLIT, $0-49
	MOVD  dst+0(FP), R2
	MOVD  step+8(FP), R3
	MOVD  src+16(FP), R4
	MOVD  stride+24(FP), R5
	MOVD  strips+32(FP), R6
	MOVBU wide+48(FP), R7
	LSL   $2, R5

strip:
	MOVD R2, R0
	MOVD R4, R1
	MOVD columns+40(FP), R9
	CBZ  R7, narrow

sixteen:
	LOAD(y0, r1, 0)
	LOAD(y1, r1, 32)
	WRITE(y0, r0)
	WRITE(y1, r0)
	ADD  R5, R1
	SUBS $1, R9
	BNE  sixteen
	ADD  $64, R4
	B    next

narrow:
	FMOVQ   (R1), F0
	MOVD    16(R1), R8
	MOVD    R8, 16(R0)
	FMOVQ.P F0, 24(R0)
	ADD     R5, R1
	SUBS    $1, R9
	BNE     narrow
	ADD     $24, R4

next:
	ADD  R3<<2, R2
	SUBS $1, R6
	BNE  strip
	RET

// func roundVector(dst, src *float32, n int)
TEXT ·roundVector(SB), NOSPLIT, $0-24
	MOVD dst+0(FP), R0
	MOVD src+8(FP), R1
	MOVD n+16(FP), R9
	CONSTANT(y13, 0x7fff)
	CONSTANT(y12, 1)
	CONSTANT(y11, 0xffff)
	CONSTANT(y10, const_bf16TinyBits)
	NANS

next:
	READ(y0, r1)
	BF16(y0)
	Y(bic, y0, y0, y11)
	Y(facgt, y1, y10, y0)
	Y(bic, y0, y0, y1)
	WRITE(y0, r0)
	REPEAT(next)
	RET

// func copyRowsVector(dst *float32, to int, src *float32, from, rows, lines int)
TEXT ·copyRowsVector(SB), NOSPLIT, $0-48
	MOVD dst+0(FP), R0
	MOVD to+8(FP), R1
	MOVD src+16(FP), R2
	MOVD from+24(FP), R3
	MOVD rows+32(FP), R4

row:
	MOVD lines+40(FP), R5
	MOVD R0, R6
	MOVD R2, R7

line:
	VLD1.P 64(R7), [V0.S4, V1.S4, V2.S4, V3.S4]
	VST1.P [V0.S4, V1.S4, V2.S4, V3.S4], 64(R6)
	SUBS   $1, R5
	BNE    line
	ADD    R1<<2, R0
	ADD    R3<<2, R2
	SUBS   $1, R4
	BNE    row
	RET
