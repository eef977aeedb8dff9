#include "go_asm.h"
#include "textflag.h"

// In both kernels, DX has the call, R8 to R11 four rows, R13 the number of the first one, and AX a column.

#define FIRSTROWS \
	MOVQ r+0(FP), DX        \
	MOVQ rounding_x(DX), R8 \
	MOVQ rounding_first(DX), R13

#define OTHERROWS \
	MOVQ rounding_stride(DX), AX \
	LEAQ (R8)(AX*4), R9          \
	LEAQ (R9)(AX*4), R10         \
	LEAQ (R10)(AX*4), R11        \
	XORL AX, AX

#define NEXTROWS(label) \
	MOVQ rounding_stride(DX), AX \
	LEAQ (R11)(AX*4), R8         \
	ADDQ $4, R13                 \
	CMPQ R13, rounding_end(DX)   \
	JLT  label

// func measureVector(r *rounding)
TEXT ·measureVector(SB), NOSPLIT, $0-8
	FIRSTROWS
	MOVQ rounding_masks(DX), BX
	MOVQ rounding_wide(DX), CX
	MOVQ (rounding_rows+Bytes_scales)(DX), SI
	MOVQ (rounding_columns+Bytes_scales)(DX), DI

rows:
	OTHERROWS
	VPXOR Y0, Y0, Y0
	VPXOR Y1, Y1, Y1
	VPXOR Y2, Y2, Y2
	VPXOR Y3, Y3, Y3

patch:
	VMOVDQU (BX)(AX*4), Y8
	VPAND   (R8)(AX*4), Y8, Y4
	VPAND   (R9)(AX*4), Y8, Y5
	VPAND   (R10)(AX*4), Y8, Y6
	VPAND   (R11)(AX*4), Y8, Y7
	VPMAXUD Y4, Y0, Y0
	VPMAXUD Y5, Y1, Y1
	VPMAXUD Y6, Y2, Y2
	VPMAXUD Y7, Y3, Y3
	VPMAXUD Y5, Y4, Y4
	VPMAXUD Y7, Y6, Y6
	VPMAXUD Y6, Y4, Y4
	VPMAXUD (DI)(AX*4), Y4, Y4
	VMOVDQU Y4, (DI)(AX*4)
	ADDQ    $8, AX
	CMPQ    AX, CX
	JLT     patch

	// A transposition brings the maxima of the four rows into one vector.
	VPUNPCKLDQ   Y1, Y0, Y4
	VPUNPCKHDQ   Y1, Y0, Y5
	VPUNPCKLDQ   Y3, Y2, Y6
	VPUNPCKHDQ   Y3, Y2, Y7
	VPMAXUD      Y5, Y4, Y4
	VPMAXUD      Y7, Y6, Y6
	VPUNPCKLQDQ  Y6, Y4, Y0
	VPUNPCKHQDQ  Y6, Y4, Y1
	VPMAXUD      Y1, Y0, Y0
	VEXTRACTI128 $1, Y0, X1
	VPMAXUD      X1, X0, X0
	VMOVDQU      X0, (SI)(R13*4)
	NEXTROWS(rows)
	VZEROUPPER
	RET

// transposition turns four words of four bytes.
DATA transposition<>+0(SB)/8, $0x0d0905010c080400
DATA transposition<>+8(SB)/8, $0x0f0b07030e0a0602
GLOBL transposition<>(SB), RODATA|NOPTR, $16

// ROUND rounds eight numbers of a row with the inverse of the row's scale, and with those of the columns in Y12.
#define ROUND(at, row, added, inverse, byRow, byColumn) \
	VMOVUPS     at(row)(AX*4), byRow     \
	VMOVUPS     added(R12)(BX*1), Y6     \
	VMOVAPS     byRow, byColumn          \
	VFMADD213PS Y6, inverse, byRow       \
	VFMADD213PS Y6, Y12, byColumn        \
	VCVTPS2DQ   byRow, byRow             \
	VCVTPS2DQ   byColumn, byColumn

// PATCH writes two words of four rows to SI, and a word of eight columns to DI. BX is the place in the noise.
#define PATCH(at) \
	VMOVUPS      at(R15)(AX*4), Y12             \
	ROUND(at, R8, 0, Y8, Y0, Y1)                \
	ROUND(at, R9, 32, Y9, Y2, Y3)               \
	VPACKSSDW    Y2, Y0, Y0                     \
	VPACKSSDW    Y3, Y1, Y1                     \
	ROUND(at, R10, 64, Y10, Y2, Y3)             \
	ROUND(at, R11, 96, Y11, Y4, Y5)             \
	VPACKSSDW    Y4, Y2, Y2                     \
	VPACKSSDW    Y5, Y3, Y3                     \
	VPACKSSWB    Y2, Y0, Y0                     \
	VPACKSSWB    Y3, Y1, Y1                     \
	VPSHUFB      Y15, Y1, Y1                    \
	VPADDB       Y13, Y0, Y0                    \
	VPADDB       Y14, Y1, Y1                    \
	VMOVDQU      X0, (4*at)(SI)                 \
	VEXTRACTI128 $1, Y0, (4*at+64)(SI)          \
	VMOVDQU      Y1, at(DI)                     \
	ADDL         $128, BX                       \
	ANDL         $(32*const_noiseLevels-1), BX

// func roundBytesVector(r *rounding, rowStrip, columnStrip int)
TEXT ·roundBytesVector(SB), NOSPLIT, $0-24
	FIRSTROWS
	MOVQ           rounding_noise(DX), R12
	MOVQ           rounding_columnInverses(DX), R15
	VPBROADCASTB   (rounding_rows+Bytes_offset)(DX), Y13
	VPBROADCASTB   (rounding_columns+Bytes_offset)(DX), Y14
	VBROADCASTI128 transposition<>(SB), Y15

rows:
	MOVQ         rounding_rowInverses(DX), AX
	VBROADCASTSS (AX)(R13*4), Y8
	VBROADCASTSS 4(AX)(R13*4), Y9
	VBROADCASTSS 8(AX)(R13*4), Y10
	VBROADCASTSS 12(AX)(R13*4), Y11

	MOVQ  R13, SI
	SHRQ  $4, SI
	IMULQ rowStrip+8(FP), SI
	ADDQ  (rounding_rows+Bytes_data)(DX), SI
	MOVQ  R13, AX
	ANDQ  $15, AX
	LEAQ  (SI)(AX*4), SI
	MOVQ  R13, DI
	SHLQ  $4, DI
	ADDQ  (rounding_columns+Bytes_data)(DX), DI

	MOVL  R13, BX
	SHRL  $2, BX
	ADDL  rounding_seed(DX), BX
	MOVL  $const_noiseStep, AX
	IMULL AX, BX
	SHRL  $24, BX
	SHLL  $5, BX
	MOVQ  columnStrip+16(FP), CX
	OTHERROWS

strip:
	PATCH(0)
	PATCH(32)
	ADDQ $256, SI
	ADDQ CX, DI
	ADDQ $16, AX
	CMPQ AX, rounding_wide(DX)
	JLT  strip
	NEXTROWS(rows)
	VZEROUPPER
	RET
