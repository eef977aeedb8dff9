#include "go_asm.h"
#include "textflag.h"
#include "neon_arm64.h"

// GET and PUT move the eight columns of a member of the Dice.
#define GET(member, y) MOVD member(R0), R4; ADD R7<<2, R4; LOAD(y, r4, 0)
#define PUT(y, member) CANONICAL(y); MOVD member(R0), R4; ADD R7<<2, R4; STORE(y, r4, 0)

// BEGIN loads what the two functions share.
#define BEGIN \
	MOVD c+0(FP), R0        \
	MOVD column+8(FP), R7   \
	MOVD dScores+16(FP), R1 \
	MOVD s+24(FP), R2       \
	MOVD open+32(FP), R3    \
	MOVD n+40(FP), R9       \
	MOVD m+48(FP), R8       \
	LSL  $2, R8             \
	GET(Dice_Mean, y9)      \
	GET(Dice_Inverse, y10)  \
	GET(Dice_Alpha, y11)    \
	GET(Dice_Rest, y12)     \
	GET(Dice_Weight, y13)   \
	NANS

// ROW reads the score's gradient into V28, which is the first half of y14, s into y1 and open into y2. It then sets y3 to dy,
// y4 to alphaGrad and y2 to the factor, and y0 to the gradient of the normalized value.
#define ROW \
	VLD1R.P 4(R1), [V28.S4]   \
	LOAD(y1, r2, 0)           \
	LOAD(y2, r3, 0)           \
	V(fmul, y3, y14, y13)     \
	V(fmul, y3+1, y14, y13+1) \
	Y(fmul, y4, y3, y1)       \
	Y(fmul, y0, y4, y2)       \
	Y(fsub, y4, y4, y0)       \
	Y(fmul, y0, y4, y2)       \
	Y(fmul, y2, y2, y12)      \
	Y(fadd, y2, y2, y11)

#define NORMALIZE Y(fsub, y1, y1, y9); Y(fmul, y1, y1, y10)
#define NEXT(label) ADD R8, R2; ADD R8, R3; SUBS $1, R9; BNE label

// func diceSumsVector(c *Dice, column int, dScores, s, open *float32, n, m int)
TEXT ·diceSumsVector(SB), NOSPLIT, $0-56
	BEGIN
	GET(Dice_DWeight, y5)
	GET(Dice_DAlpha, y6)
	GET(Dice_DGamma, y7)
	GET(Dice_DBeta, y8)

row:
	ROW
	Y(fmul, y2, y2, y1)
	FMLA(y5, y2, y14, 0)
	FMLA(y5+1, y2+1, y14, 0)
	Y(fadd, y6, y6, y4)
	NORMALIZE
	Y(fmul, y1, y1, y0)
	Y(fadd, y7, y7, y1)
	Y(fadd, y8, y8, y0)
	NEXT(row)
	PUT(y5, Dice_DWeight)
	PUT(y6, Dice_DAlpha)
	PUT(y7, Dice_DGamma)
	PUT(y8, Dice_DBeta)
	RET

// func diceGradVector(c *Dice, column int, dScores, s, open *float32, n, m int, ds *float32)
TEXT ·diceGradVector(SB), NOSPLIT, $0-64
	BEGIN
	MOVD ds+56(FP), R5
	GET(Dice_Slope, y5)
	GET(Dice_Shift, y6)
	GET(Dice_Scale, y7)

row:
	ROW
	NORMALIZE
	Y(fmul, y1, y1, y5)
	Y(fadd, y1, y1, y6)
	Y(fadd, y1, y1, y0)
	Y(fmul, y1, y1, y7)
	Y(fmul, y3, y3, y2)
	Y(fadd, y1, y1, y3)
	CANONICAL(y1)
	STORE(y1, r5, 0)
	ADD R8, R5
	NEXT(row)
	RET
