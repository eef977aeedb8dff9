#include "textflag.h"

DATA weightedNaN<>(SB)/4, $0x7fc00000
GLOBL weightedNaN<>(SB), RODATA|NOPTR, $4

// The numbers from 0 to 15, a byte each.
DATA weightedLanes<>+0(SB)/8, $0x0706050403020100
DATA weightedLanes<>+8(SB)/8, $0x0f0e0d0c0b0a0908
GLOBL weightedLanes<>(SB), RODATA|NOPTR, $16

// Any NaN in y becomes the one in n; t is lost.
#define CANONICAL(y, n, t) \
	VCMPPS    $3, y, y, t  \
	VBLENDVPS t, n, y, y

// HOLD loads the arguments of the next two functions, and the columns of the vector into Y0, Y1 and Y2. The last two begin R9
// and R10 bytes into a row. Where they overlap, an element gets the same bits twice.
#define HOLD \
	MOVQ    held+0(FP), DI     \
	MOVQ    weights+8(FP), DX  \
	MOVQ    x+16(FP), SI       \
	MOVQ    n+24(FP), CX       \
	MOVQ    width+32(FP), R8   \
	MOVQ    columns+40(FP), R10 \
	SHLQ    $2, R8             \
	LEAQ    -32(R10*4), R10    \
	MOVQ    $32, R9            \
	CMPQ    R9, R10            \
	CMOVQGT R10, R9            \
	VMOVUPS (DI), Y0           \
	VMOVUPS (DI)(R9*1), Y1     \
	VMOVUPS (DI)(R10*1), Y2    \
	VBROADCASTSS weightedNaN<>(SB), Y15

#define NEXT(label) ADDQ $4, DX; ADDQ R8, SI; DECQ CX; JNZ label

// func addWeightedVector(held, weights, x *float32, n, width, columns int)
TEXT ·addWeightedVector(SB), NOSPLIT, $0-48
	HOLD

row:
	VBROADCASTSS (DX), Y6
	VMULPS       (SI), Y6, Y3
	VMULPS       (SI)(R9*1), Y6, Y4
	VMULPS       (SI)(R10*1), Y6, Y5
	VADDPS       Y3, Y0, Y0
	VADDPS       Y4, Y1, Y1
	VADDPS       Y5, Y2, Y2
	NEXT(row)
	CANONICAL(Y0, Y15, Y3)
	CANONICAL(Y1, Y15, Y3)
	CANONICAL(Y2, Y15, Y3)
	VMOVUPS      Y0, (DI)
	VMOVUPS      Y1, (DI)(R9*1)
	VMOVUPS      Y2, (DI)(R10*1)
	VZEROUPPER
	RET

#define OUTER(v, at, y) VMULPS v, Y6, y; VADDPS at, y, y; CANONICAL(y, Y15, Y7)

// func addOuterVector(held, weights, x *float32, n, width, columns int)
TEXT ·addOuterVector(SB), NOSPLIT, $0-48
	HOLD
	CMPQ R9, R10
	JEQ  two

three:
	VBROADCASTSS (DX), Y6
	OUTER(Y0, (SI), Y3)
	OUTER(Y1, (SI)(R9*1), Y4)
	OUTER(Y2, (SI)(R10*1), Y5)
	VMOVUPS      Y3, (SI)
	VMOVUPS      Y4, (SI)(R9*1)
	VMOVUPS      Y5, (SI)(R10*1)
	NEXT(three)
	VZEROUPPER
	RET

two:
	VBROADCASTSS (DX), Y6
	OUTER(Y0, (SI), Y3)
	OUTER(Y1, (SI)(R9*1), Y4)
	VMOVUPS      Y3, (SI)
	VMOVUPS      Y4, (SI)(R9*1)
	NEXT(two)
	VZEROUPPER
	RET

// FOUR applies a step to four rows from BX on, each with the two registers of its sixteen partial sums.
#define FOUR(step) step((BX), Y0, Y4); step((BX)(R8*1), Y1, Y5); step((BX)(R8*2), Y2, Y6); step((BX)(R9*1), Y3, Y7)
#define CLEAR(row, low, high) VXORPS low, low, low; VXORPS high, high, high
#define LOW(row, low, high) VMULPS row, Y8, Y9; VADDPS Y9, low, low
#define HIGH(row, low, high) VMULPS row, Y8, Y9; VADDPS Y9, high, high
#define LOWREST(row, low, high) VMASKMOVPS row, Y13, Y9; VMULPS Y9, Y11, Y9; VADDPS Y9, low, low
#define HIGHREST(row, low, high) VMASKMOVPS row, Y14, Y9; VMULPS Y9, Y12, Y9; VADDPS Y9, high, high
#define JOIN(row, low, high) VADDPS high, low, low

// func dotsVector(dst, v, x *float32, n, width int)
//
// The last four rows may overlap the four before them.
TEXT ·dotsVector(SB), NOSPLIT, $0-40
	MOVQ dst+0(FP), DI
	MOVQ v+8(FP), DX
	MOVQ x+16(FP), SI
	MOVQ n+24(FP), CX
	MOVQ width+32(FP), R8
	VBROADCASTSS weightedNaN<>(SB), X15

	// Y13 and Y14 select the elements behind the whole sixteens, and Y11 and Y12 are those of v.
	MOVQ         R8, AX
	ANDQ         $15, AX
	VMOVD        AX, X14
	VPBROADCASTD X14, Y14
	VPMOVZXBD    weightedLanes<>+0(SB), Y0
	VPMOVZXBD    weightedLanes<>+8(SB), Y1
	VPCMPGTD     Y0, Y14, Y13
	VPCMPGTD     Y1, Y14, Y14
	SHLQ         $2, R8
	LEAQ         (R8)(R8*2), R9
	MOVQ         R8, R10
	ANDQ         $-64, R10      // bytes of the whole sixteens
	VMASKMOVPS   (DX)(R10*1), Y13, Y11
	VMASKMOVPS   32(DX)(R10*1), Y14, Y12
	SUBQ         $4, CX         // the first row of the last four
	XORL         R11, R11

rows:
	MOVQ  R11, BX
	IMULQ R8, BX
	ADDQ  SI, BX
	FOUR(CLEAR)
	XORL  AX, AX
	JMP   check

sixteen:
	VMOVUPS (DX)(AX*1), Y8
	FOUR(LOW)
	ADDQ    $32, BX
	VMOVUPS 32(DX)(AX*1), Y8
	FOUR(HIGH)
	ADDQ    $32, BX
	ADDQ    $64, AX

check:
	CMPQ  AX, R10
	JLT   sixteen
	CMPQ  AX, R8
	JEQ   tree
	FOUR(LOWREST)
	ADDQ  $32, AX
	CMPQ  AX, R8
	JGE   tree
	ADDQ  $32, BX
	FOUR(HIGHREST)

	// The halves of 8, 4, 2 and 1, for the four rows together.
tree:
	FOUR(JOIN)
	VPERM2F128   $0x21, Y2, Y0, Y4
	VPERM2F128   $0x21, Y3, Y1, Y5
	VBLENDPS     $0xf0, Y2, Y0, Y0
	VBLENDPS     $0xf0, Y3, Y1, Y1
	VADDPS       Y4, Y0, Y0         // rows 0 and 2
	VADDPS       Y5, Y1, Y1         // rows 1 and 3
	VUNPCKLPD    Y1, Y0, Y2
	VUNPCKHPD    Y1, Y0, Y3
	VADDPS       Y3, Y2, Y0
	VEXTRACTF128 $1, Y0, X1
	VSHUFPS      $0x88, X1, X0, X2
	VSHUFPS      $0xdd, X1, X0, X3
	VADDPS       X3, X2, X0
	CANONICAL(X0, X15, X1)
	VMOVUPS      X0, (DI)(R11*4)
	CMPQ         R11, CX
	JEQ          done
	ADDQ         $4, R11
	CMPQ         R11, CX
	CMOVQGT      CX, R11
	JMP          rows

done:
	VZEROUPPER
	RET
