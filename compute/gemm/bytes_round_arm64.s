#include "go_asm.h"
#include "textflag.h"
#include "../kernel/neon_arm64.h"

// In both kernels, R0 has the call, R1 to R4 four rows, R5 the number of the first one, and R6 counts columns. R7 keeps the first
// row, and R8 has the stride.

#define fmla 0x4E20CC00
#define fcvtns 0x4E21A800
#define umaxp 0x6EA0A400
#define addBytes 0x4E208400

// These take the even 16-bit elements of a and then of b, or the even bytes.
#define evenHalves 0x4E401800
#define evenBytes 0x4E001800

// INSERT replaces the bytes of each element of d from byte i on by the lowest bytes of a.
#define INSERT(d, a, i) V(0x6F205400 | (8*i)<<16, d, a, 0)

#define FIRSTROWS \
	MOVD r+0(FP), R0            \
	MOVD rounding_x(R0), R7     \
	MOVD rounding_first(R0), R5 \
	MOVD rounding_stride(R0), R8

#define OTHERROWS \
	MOVD R7, R1        \
	ADD  R8<<2, R1, R2 \
	ADD  R8<<2, R2, R3 \
	ADD  R8<<2, R3, R4 \
	MOVD rounding_wide(R0), R6

#define NEXTROWS(label) \
	ADD  R8<<4, R7            \
	ADD  $4, R5               \
	MOVD rounding_end(R0), R6 \
	CMP  R6, R5               \
	BLT  label

// MEASURE raises the maxima of a row, and those of the columns in y6. y5 has the masks.
#define MEASURE(row, most) READ(y4, row); Y(and, y4, y4, y5); Y(umax, most, most, y4); Y(umax, y6, y6, y4)

// func measureVector(r *rounding)
TEXT ·measureVector(SB), NOSPLIT, $0-8
	FIRSTROWS

rows:
	OTHERROWS
	MOVD rounding_masks(R0), R9
	MOVD (rounding_columns+Bytes_scales)(R0), R10
	ZERO(y0); ZERO(y1); ZERO(y2); ZERO(y3)

patch:
	READ(y5, r9)
	LOAD(y6, r10, 0)
	MEASURE(r1, y0); MEASURE(r2, y1); MEASURE(r3, y2); MEASURE(r4, y3)
	WRITE(y6, r10)
	SUBS $8, R6
	BNE  patch

	V(umax, 0, 0, 1); V(umax, 2, 2, 3); V(umax, 4, 4, 5); V(umax, 6, 6, 7)
	V(umaxp, 0, 0, 2); V(umaxp, 4, 4, 6); V(umaxp, 0, 0, 4)
	MOVD  (rounding_rows+Bytes_scales)(R0), R10
	ADD   R5<<2, R10
	FMOVQ F0, (R10)
	NEXTROWS(rows)
	RET

// ROUND rounds eight numbers of row i with element i of V28, the inverse of the row's scale, and with those of the columns in y9.
// R9 points to the noise.
#define ROUND(row, i, byRow, byColumn) \
	READ(y8, row)                                     \
	LOAD(byRow, r9, 32*i)                             \
	Y(orr, byColumn, byRow, byRow)                    \
	FMLA(byRow, y8, 28, i); FMLA(byRow+1, y8+1, 28, i) \
	Y(fmla, byColumn, y8, y9)                         \
	Y1(fcvtns, byRow, byRow)                          \
	Y1(fcvtns, byColumn, byColumn)

// WORDS packs four columns, from the first or second register of each pair: a word of each row to R13, and a word of each column.
#define WORDS(h) \
	V(evenHalves, 20, y0+h, y1+h); V(evenHalves, 21, y2+h, y3+h); V(evenBytes, 20, 20, 21) \
	V(addBytes, 20, 20, 29)                                                                \
	FMOVQ.P F20, 64(R13)                                                                   \
	INSERT(y4+h, y5+h, 1); INSERT(y4+h, y6+h, 2); INSERT(y4+h, y7+h, 3)                    \
	V(addBytes, y4+h, y4+h, 30)

// PATCH writes the words of the columns to R11. R14 is the place in the noise.
#define PATCH(at) \
	ADD R14, R12, R9                             \
	READ(y9, r10)                                \
	ROUND(r1, 0, y0, y4); ROUND(r2, 1, y1, y5)   \
	ROUND(r3, 2, y2, y6); ROUND(r4, 3, y3, y7)   \
	WORDS(0); WORDS(1)                           \
	STORE(y4, r11, at)                           \
	ADD $128, R14                                \
	AND $(32*const_noiseLevels-1), R14

// func roundBytesVector(r *rounding, rowStrip, columnStrip int)
TEXT ·roundBytesVector(SB), NOSPLIT, $0-24
	FIRSTROWS
	MOVD  rounding_noise(R0), R12
	MOVD  rowStrip+8(FP), R15
	MOVD  columnStrip+16(FP), R16
	MOVBU (rounding_rows+Bytes_offset)(R0), R9
	VDUP  R9, V29.B16
	MOVBU (rounding_columns+Bytes_offset)(R0), R9
	VDUP  R9, V30.B16

rows:
	OTHERROWS
	MOVD  rounding_rowInverses(R0), R9
	ADD   R5<<2, R9
	FMOVQ (R9), F28
	MOVD  rounding_columnInverses(R0), R10

	MOVD (rounding_rows+Bytes_data)(R0), R13
	LSR  $4, R5, R9
	MADD R15, R13, R9, R13
	AND  $15, R5, R9
	ADD  R9<<2, R13
	MOVD (rounding_columns+Bytes_data)(R0), R11
	ADD  R5<<4, R11

	MOVWU rounding_seed(R0), R14
	ADD   R5>>2, R14
	MOVD  $const_noiseStep, R9
	MULW  R9, R14
	LSRW  $24, R14
	LSL   $5, R14

strip:
	PATCH(0)
	PATCH(32)
	ADD  R16, R11
	SUBS $16, R6
	BNE  strip
	NEXTROWS(rows)
	RET
