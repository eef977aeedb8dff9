#include "go_asm.h"
#include "textflag.h"

DATA diceNaN<>(SB)/4, $0x7fc00000
GLOBL diceNaN<>(SB), RODATA|NOPTR, $4

// Any NaN in y becomes the one in Y15; Y0 is lost.
#define CANONICAL(y) \
	VCMPPS    $3, y, y, Y0 \
	VBLENDVPS Y0, Y15, y, y

// GET and PUT move the eight columns of a member of the Dice.
#define GET(member, y) MOVQ member(BX), AX; VMOVUPS (AX)(R9*4), y
#define PUT(y, member) CANONICAL(y); MOVQ member(BX), AX; VMOVUPS y, (AX)(R9*4)

// BEGIN loads what the two functions share. R10 is the distance of the current row from the first one.
#define BEGIN \
	MOVQ c+0(FP), BX        \
	MOVQ column+8(FP), R9   \
	MOVQ dScores+16(FP), DX \
	MOVQ s+24(FP), SI       \
	MOVQ open+32(FP), R11   \
	MOVQ n+40(FP), CX       \
	MOVQ m+48(FP), R8       \
	XORL R10, R10           \
	GET(Dice_Mean, Y10)     \
	GET(Dice_Inverse, Y11)  \
	GET(Dice_Alpha, Y12)    \
	GET(Dice_Rest, Y13)     \
	GET(Dice_Weight, Y14)   \
	VBROADCASTSS diceNaN<>(SB), Y15

// ROW reads the score's gradient into Y0, s into Y1 and open into Y2. It then sets Y3 to dy, Y4 to alphaGrad and Y2 to the
// factor, and Y5 to the gradient of the normalized value.
#define ROW \
	VBROADCASTSS (DX), Y0         \
	VMOVUPS      (SI)(R10*4), Y1  \
	VMOVUPS      (R11)(R10*4), Y2 \
	VMULPS       Y14, Y0, Y3      \
	VMULPS       Y1, Y3, Y4       \
	VMULPS       Y2, Y4, Y5       \
	VSUBPS       Y5, Y4, Y4       \
	VMULPS       Y2, Y4, Y5       \
	VMULPS       Y13, Y2, Y2      \
	VADDPS       Y12, Y2, Y2

#define NORMALIZE VSUBPS Y10, Y1, Y1; VMULPS Y11, Y1, Y1
#define NEXT(label) ADDQ $4, DX; ADDQ R8, R10; DECQ CX; JNZ label

// func diceSumsVector(c *Dice, column int, dScores, s, open *float32, n, m int)
TEXT ·diceSumsVector(SB), NOSPLIT, $0-56
	BEGIN
	GET(Dice_DWeight, Y6)
	GET(Dice_DAlpha, Y7)
	GET(Dice_DGamma, Y8)
	GET(Dice_DBeta, Y9)

row:
	ROW
	VMULPS      Y1, Y2, Y2
	VFMADD231PS Y0, Y2, Y6
	VADDPS      Y4, Y7, Y7
	NORMALIZE
	VMULPS      Y5, Y1, Y1
	VADDPS      Y1, Y8, Y8
	VADDPS      Y5, Y9, Y9
	NEXT(row)
	PUT(Y6, Dice_DWeight)
	PUT(Y7, Dice_DAlpha)
	PUT(Y8, Dice_DGamma)
	PUT(Y9, Dice_DBeta)
	VZEROUPPER
	RET

// func diceGradVector(c *Dice, column int, dScores, s, open *float32, n, m int, ds *float32)
TEXT ·diceGradVector(SB), NOSPLIT, $0-64
	BEGIN
	MOVQ ds+56(FP), DI
	GET(Dice_Slope, Y6)
	GET(Dice_Shift, Y7)
	GET(Dice_Scale, Y8)

row:
	ROW
	NORMALIZE
	VMULPS  Y6, Y1, Y1
	VADDPS  Y7, Y1, Y1
	VADDPS  Y5, Y1, Y1
	VMULPS  Y8, Y1, Y1
	VMULPS  Y2, Y3, Y3
	VADDPS  Y3, Y1, Y1
	CANONICAL(Y1)
	VMOVUPS Y1, (DI)(R10*4)
	NEXT(row)
	VZEROUPPER
	RET
