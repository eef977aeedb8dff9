#include "go_asm.h"
#include "textflag.h"
#include "neon_arm64.h"

// R13 counts the words. R12 counts the lists, and R0 points to the vector of the current one.
#define ARGUMENTS \
	MOVD c+0(FP), R1                  \
	MOVD linesCall_sumVectors(R1), R0 \
	MOVD linesCall_sumScalars(R1), R4 \
	MOVD linesCall_vectors(R1), R5    \
	MOVD linesCall_scalars(R1), R6    \
	MOVD linesCall_words(R1), R7      \
	MOVD linesCall_weights(R1), R8    \
	MOVD linesCall_n(R1), R9          \
	MOVD linesCall_stride(R1), R10    \
	MOVD linesCall_lists(R1), R14     \
	MOVD linesCall_rows(R1), R15      \
	SUB  R10<<2, R0                   \
	MOVD $-1, R12                     \
	MOVD ZR, R13

// TAKE sets R2 to the row of a word, R1 to its vector, R3 to -1 if it begins a list or else to 0, and y6 to its weight.
#define TAKE \
	MOVWU.P 4(R7), R2      \
	SBFX    $0, R2, $1, R3 \
	LSR     $1, R2         \
	SUB     R3, R12        \
	CMP     R14, R12       \
	BGE     done           \
	CMP     R15, R2        \
	BGE     done           \
	AND     R3, R10, R11   \
	ADD     R11<<2, R0     \
	ADD     R2<<6, R5, R1  \
	FMOVS.P 4(R8), F12     \
	DUP(13, 12)            \
	DUP(12, 12)

// WEIGH multiplies the vector in y3 and y4, and the scalar in V10. ADDUP adds them to y0, y1 and V4.
#define WEIGH \
	Y(fmul, y3, y3, y6) \
	Y(fmul, y4, y4, y6) \
	FMULS F12, F10

#define ADDUP \
	Y(fadd, y0, y0, y3) \
	Y(fadd, y1, y1, y4) \
	FADDS F10, F4

#define AGAIN \
	ADD $1, R13 \
	CMP R9, R13 \
	BLT next

// func sumLinesVector(c *linesCall, wide bool) int
TEXT ·sumLinesVector(SB), NOSPLIT, $0-24
	ARGUMENTS

next:
	TAKE
	LOAD(y3, r1, 0)
	LOAD(y4, r1, 32)
	FMOVS (R6)(R2<<2), F10
	WEIGH
	ADDUP
	SPLAT(y7, r3)
	Y(bit, y0, y3, y7)
	Y(bit, y1, y4, y7)
	V(bit, 4, 10, y7)
	STORE(y0, r0, 0)
	STORE(y1, r0, 32)
	FMOVS F4, (R4)(R12<<2)
	AGAIN

done:
	MOVD R13, ret+16(FP)
	RET

// func spreadLinesVector(c *linesCall, wide bool) int
TEXT ·spreadLinesVector(SB), NOSPLIT, $0-24
	ARGUMENTS

next:
	TAKE
	LOAD(y3, r0, 0)
	LOAD(y4, r0, 32)
	FMOVS (R4)(R12<<2), F10
	WEIGH
	LOAD(y0, r1, 0)
	LOAD(y1, r1, 32)
	FMOVS (R6)(R2<<2), F4
	ADDUP
	STORE(y0, r1, 0)
	STORE(y1, r1, 32)
	FMOVS F4, (R6)(R2<<2)
	AGAIN

done:
	MOVD R13, ret+16(FP)
	RET
