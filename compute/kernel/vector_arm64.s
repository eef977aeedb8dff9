#include "textflag.h"
#include "neon_arm64.h"

// func dotVector(x, y *float32, n int) float32
TEXT ·dotVector(SB), NOSPLIT, $0-28
	MOVD x+0(FP), R0
	MOVD y+8(FP), R1
	MOVD n+16(FP), R9
	ZERO(y2)
	ZERO(y3)
	SUBS $16, R9
	BLT  rest

sixteen:
	READ(y0, r0)
	READ(y1, r1)
	READ(y4, r0)
	READ(y5, r1)
	Y(fmul, y0, y0, y1)
	Y(fmul, y4, y4, y5)
	Y(fadd, y2, y2, y0)
	Y(fadd, y3, y3, y4)
	SUBS $16, R9
	BGE  sixteen

rest:
	ADDS $12, R9
	BLT  part

four:
	FMOVQ.P 16(R0), F0
	FMOVQ.P 16(R1), F1
	V(fmul, 0, 0, 1)
	ADDNEXT(y2, 0)
	SUBS    $4, R9
	BGE     four

part:
	ADDS $4, R9
	BEQ  done
	LOADPART(F0, V0, R0, R9)
	LOADPART(F1, V1, R1, R9)
	V(fmul, 0, 0, 1)
	V(fadd, y2, y2, 0)

done:
	TREE(y2)
	FMOVS F4, ret+24(FP)
	RET

// func sumVector(x *float32, n int) float32
TEXT ·sumVector(SB), NOSPLIT, $0-20
	MOVD x+0(FP), R0
	MOVD n+8(FP), R9
	ZERO(y2)
	ZERO(y3)
	SUBS $16, R9
	BLT  rest

sixteen:
	READ(y0, r0)
	READ(y1, r0)
	Y(fadd, y2, y2, y0)
	Y(fadd, y3, y3, y1)
	SUBS $16, R9
	BGE  sixteen

rest:
	ADDS $12, R9
	BLT  part

four:
	FMOVQ.P 16(R0), F0
	ADDNEXT(y2, 0)
	SUBS    $4, R9
	BGE     four

part:
	ADDS $4, R9
	BEQ  done
	LOADPART(F0, V0, R0, R9)
	V(fadd, y2, y2, 0)

done:
	TREE(y2)
	FMOVS F4, ret+16(FP)
	RET

// func axpyVector(alpha float32, x, y *float32, n int)
TEXT ·axpyVector(SB), NOSPLIT, $0-32
	MOVD x+8(FP), R0
	MOVD y+16(FP), R1
	MOVD n+24(FP), R9
	ARGUMENT(y2, alpha+0(FP))
	NANS

next:
	READ(y0, r0)
	LOAD(y1, r1, 0)
	Y(fmul, y0, y0, y2)
	Y(fadd, y1, y1, y0)
	RESULT(y1, r1)
	REPEAT(next)
	RET

// func scaleVector(alpha float32, x *float32, n int)
//
// The last eight elements are computed first and stored last, over those that the loop has done too.
TEXT ·scaleVector(SB), NOSPLIT, $0-24
	MOVD x+8(FP), R0
	MOVD n+16(FP), R9
	ARGUMENT(y2, alpha+0(FP))
	NANS
	SUB  $8, R9
	ADD  R9<<2, R0, R1
	LOAD(y1, r1, 0)
	Y(fmul, y1, y1, y2)
	CBZ  R9, last

next:
	LOAD(y0, r0, 0)
	Y(fmul, y0, y0, y2)
	RESULT(y0, r0)
	SUBS $8, R9
	BGT  next

last:
	RESULT(y1, r1)
	RET

// func addVector(dst, x *float32, n int)
TEXT ·addVector(SB), NOSPLIT, $0-24
	MOVD dst+0(FP), R0
	MOVD x+8(FP), R1
	MOVD n+16(FP), R9
	NANS

next:
	LOAD(y0, r0, 0)
	READ(y1, r1)
	Y(fadd, y0, y0, y1)
	RESULT(y0, r0)
	REPEAT(next)
	RET

// func mulVector(dst, x, y *float32, n int)
TEXT ·mulVector(SB), NOSPLIT, $0-32
	MOVD dst+0(FP), R0
	MOVD x+8(FP), R1
	MOVD y+16(FP), R2
	MOVD n+24(FP), R9
	NANS

next:
	READ(y0, r1)
	READ(y1, r2)
	Y(fmul, y0, y0, y1)
	RESULT(y0, r0)
	REPEAT(next)
	RET

// func reluVector(dst, x *float32, n int)
TEXT ·reluVector(SB), NOSPLIT, $0-24
	MOVD dst+0(FP), R0
	MOVD x+8(FP), R1
	MOVD n+16(FP), R9
	ZERO(y2)
	NANS

next:
	READ(y0, r1)
	Y(fmax, y0, y0, y2)
	RESULT(y0, r0)
	REPEAT(next)
	RET

// func flushVector(x *float32, n int, least float32)
TEXT ·flushVector(SB), NOSPLIT, $0-20
	MOVD x+0(FP), R0
	MOVD n+8(FP), R9
	ARGUMENT(y2, least+16(FP))
	NANS

next:
	LOAD(y0, r0, 0)
	Y(facgt, y1, y2, y0)
	Y(bic, y0, y0, y1)
	RESULT(y0, r0)
	REPEAT(next)
	RET

// func reluGradVector(dx, dy, y *float32, n int)
TEXT ·reluGradVector(SB), NOSPLIT, $0-32
	MOVD dx+0(FP), R0
	MOVD dy+8(FP), R1
	MOVD y+16(FP), R2
	MOVD n+24(FP), R9
	ZERO(y2)
	NANS

next:
	READ(y0, r1)
	READ(y1, r2)
	Y(fcmgt, y1, y1, y2)
	Y(and, y0, y0, y1)
	RESULT(y0, r0)
	REPEAT(next)
	RET

// func momentsVector(u, w, m, v, grad *float32, n int, c *Moments)
TEXT ·momentsVector(SB), NOSPLIT, $0-56
	MOVD u+0(FP), R0
	MOVD w+8(FP), R1
	MOVD m+16(FP), R2
	MOVD v+24(FP), R3
	MOVD grad+32(FP), R4
	MOVD n+40(FP), R9
	MOVD c+48(FP), R5
	FACTORS(R5)
	NANS

next:
	FMOVQ.P 16(R1), F0
	FMOVQ.P 16(R4), F1
	FMOVQ.P 16(R2), F2
	FMOVQ.P 16(R3), F3
	DIRECTION
	FMOVQ.P F1, 16(R0)
	FMOVQ   F2, -16(R2)
	FMOVQ   F3, -16(R3)
	SUBS    $4, R9
	BNE     next
	RET

// func dropVector(y, x *float32, words *uint64, skip, n int, threshold uint32, keep float32)
TEXT ·dropVector(SB), NOSPLIT, $0-48
	MOVD y+0(FP), R0
	MOVD x+8(FP), R1
	MOVD words+16(FP), R2
	MOVD skip+24(FP), R3
	MOVD n+32(FP), R9
	ADD  R3<<1, R2
	ARGUMENT(y3, threshold+40(FP))
	ARGUMENT(y4, keep+44(FP))
	NANS

next:
	READ(y0, r1)
	FMOVQ.P 16(R2), F4
	VUXTL   V4.H4, V2.S4
	VUXTL2  V4.H8, V3.S4
	Y(cmhi, y1, y3, y1)
	Y(fmul, y0, y0, y4)
	Y(bic, y0, y0, y1)
	RESULT(y0, r0)
	REPEAT(next)
	RET

// func pairsGradVector(dx, x, s *float32, alpha float32, n int)
TEXT ·pairsGradVector(SB), NOSPLIT, $0-40
	MOVD dx+0(FP), R0
	MOVD x+8(FP), R1
	MOVD s+16(FP), R2
	MOVD n+32(FP), R9
	ARGUMENT(y2, alpha+24(FP))
	NANS

next:
	READ(y0, r1)
	READ(y1, r2)
	Y(fsub, y0, y1, y0)
	Y(fmul, y0, y0, y2)
	RESULT(y0, r0)
	REPEAT(next)
	RET

// func pairsGradAddVector(dx, x, s *float32, alpha float32, n int)
TEXT ·pairsGradAddVector(SB), NOSPLIT, $0-40
	MOVD dx+0(FP), R0
	MOVD x+8(FP), R1
	MOVD s+16(FP), R2
	MOVD n+32(FP), R9
	ARGUMENT(y2, alpha+24(FP))
	NANS

next:
	READ(y0, r1)
	READ(y1, r2)
	LOAD(y3, r0, 0)
	Y(fsub, y0, y1, y0)
	Y(fmul, y0, y0, y2)
	Y(fadd, y0, y3, y0)
	RESULT(y0, r0)
	REPEAT(next)
	RET

// func addReLUVector(dst, x *float32, n int)
TEXT ·addReLUVector(SB), NOSPLIT, $0-24
	MOVD dst+0(FP), R0
	MOVD x+8(FP), R1
	MOVD n+16(FP), R9
	ZERO(y2)
	NANS

next:
	LOAD(y0, r0, 0)
	READ(y1, r1)
	Y(fadd, y0, y0, y1)
	Y(fmax, y0, y0, y2)
	RESULT(y0, r0)
	REPEAT(next)
	RET

// func activationGradVector(dx, dy, y *float32, scale float32, n int)
TEXT ·activationGradVector(SB), NOSPLIT, $0-40
	MOVD dx+0(FP), R0
	MOVD dy+8(FP), R1
	MOVD y+16(FP), R2
	MOVD n+32(FP), R9
	ARGUMENT(y3, scale+24(FP))
	ZERO(y2)
	NANS

next:
	READ(y0, r1)
	READ(y1, r2)
	Y(fmul, y0, y0, y3)
	Y(fcmgt, y1, y1, y2)
	Y(and, y0, y0, y1)
	RESULT(y0, r0)
	REPEAT(next)
	RET
