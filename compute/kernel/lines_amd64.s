#include "go_asm.h"
#include "textflag.h"

// CX counts the words, and R15 has the next two. R12 counts the lists, DI points to the vector of the current one, and BP is
// their distance. All words before R13 have AHEAD more behind them.
#define AHEAD 24
#define ARGUMENTS \
	MOVQ c+0(FP), R14                  \
	MOVQ linesCall_vectors(R14), SI    \
	MOVQ linesCall_scalars(R14), R8    \
	MOVQ linesCall_sumVectors(R14), DI \
	MOVQ linesCall_sumScalars(R14), R9 \
	MOVQ linesCall_words(R14), R10     \
	MOVQ linesCall_weights(R14), R11   \
	MOVQ linesCall_n(R14), R13         \
	MOVQ linesCall_stride(R14), BP     \
	SHLQ $2, BP                        \
	SUBQ BP, DI                        \
	SUBQ $(AHEAD+1), R13               \
	MOVQ $-1, R12                      \
	XORL CX, CX

// TAKE sets BX to the row of a word, DX to an eighth of the place of its vector, and AX to -1 if it begins a list or else to 0.
#define TAKE \
	SHRL $1, BX                    \
	SBBQ AX, AX                    \
	SUBQ AX, R12                   \
	CMPQ R12, linesCall_lists(R14) \
	JGE  done                      \
	CMPQ BX, linesCall_rows(R14)   \
	JGE  done                      \
	MOVQ BP, DX                    \
	ANDQ AX, DX                    \
	ADDQ DX, DI                    \
	LEAQ (BX*8), DX

#define FETCH \
	MOVL       (4*AHEAD)(R10)(CX*4), DX \
	SHLQ       $5, DX                   \
	PREFETCHT0 (SI)(DX*1)

// EACH runs a body for every word. As long as it can, it prefetches the row of a later word, and reads the next words early,
// because on some processors a load waits for the addresses of all stores before it.
#define EACH(body, most, rest) \
	CMPQ       CX, R13              \
	JGE        rest                 \
	MOVQ       (R10), R15           \
	PCALIGN    $32                  \
most:                               \
	MOVL       R15, BX              \
	SHRQ       $32, R15             \
	FETCH                           \
	TAKE                            \
	body                            \
	INCQ       CX                   \
	MOVL       R15, BX              \
	MOVQ       4(R10)(CX*4), R15    \
	FETCH                           \
	TAKE                            \
	body                            \
	PREFETCHT0 1024(DI)             \
	INCQ       CX                   \
	CMPQ       CX, R13              \
	JLT        most                 \
rest:                               \
	MOVL       (R10)(CX*4), BX      \
	TAKE                            \
	body                            \
	INCQ       CX                   \
	CMPQ       CX, linesCall_n(R14) \
	JLT        rest

#define SUMWHOLE \
	NOTL         AX                 \
	KMOVW        AX, K1             \
	VBROADCASTSS (R11)(CX*4), Z3    \
	VMULPS       (SI)(DX*8), Z3, Z6 \
	VMULSS       (R8)(BX*4), X3, X8 \
	VADDPS       Z6, Z0, K1, Z6     \
	VADDSS       X8, X2, K1, X8     \
	VMOVAPS      Z6, Z0             \
	VMOVAPS      X8, X2             \
	VMOVUPS      Z0, (DI)           \
	VMOVSS       X2, (R9)(R12*4)

#define SUMPAIR \
	VMOVD        AX, X4               \
	VPBROADCASTD X4, Y4               \
	VBROADCASTSS (R11)(CX*4), Y3      \
	VMULPS       (SI)(DX*8), Y3, Y6   \
	VMULPS       32(SI)(DX*8), Y3, Y7 \
	VMULSS       (R8)(BX*4), X3, X8   \
	VADDPS       Y6, Y0, Y0           \
	VADDPS       Y7, Y1, Y1           \
	VADDSS       X8, X2, X2           \
	VBLENDVPS    Y4, Y6, Y0, Y0       \
	VBLENDVPS    Y4, Y7, Y1, Y1       \
	VBLENDVPS    X4, X8, X2, X2       \
	VMOVUPS      Y0, (DI)             \
	VMOVUPS      Y1, 32(DI)           \
	VMOVSS       X2, (R9)(R12*4)

// func sumLinesVector(c *linesCall, wide bool) int
TEXT ·sumLinesVector(SB), NOSPLIT, $8-24
	ARGUMENTS
	VXORPS X0, X0, X0
	VXORPS X1, X1, X1
	VXORPS X2, X2, X2
	CMPB wide+8(FP), $0
	JEQ  pair
	EACH(SUMWHOLE, mostWhole, restWhole)
	JMP  done

pair:
	EACH(SUMPAIR, mostPairs, restPairs)

done:
	MOVQ CX, ret+16(FP)
	VZEROUPPER
	RET

#define SPREADSCALAR \
	VMULSS (R9)(R12*4), X3, X2 \
	VADDSS (R8)(BX*4), X2, X2  \
	VMOVSS X2, (R8)(BX*4)

#define SPREADWHOLE \
	VBROADCASTSS (R11)(CX*4), Z3    \
	VMULPS       (DI), Z3, Z0       \
	VADDPS       (SI)(DX*8), Z0, Z0 \
	SPREADSCALAR                    \
	VMOVUPS      Z0, (SI)(DX*8)

#define SPREADPAIR \
	VBROADCASTSS (R11)(CX*4), Y3      \
	VMULPS       (DI), Y3, Y0         \
	VMULPS       32(DI), Y3, Y1       \
	VADDPS       (SI)(DX*8), Y0, Y0   \
	VADDPS       32(SI)(DX*8), Y1, Y1 \
	SPREADSCALAR                      \
	VMOVUPS      Y0, (SI)(DX*8)       \
	VMOVUPS      Y1, 32(SI)(DX*8)

// func spreadLinesVector(c *linesCall, wide bool) int
TEXT ·spreadLinesVector(SB), NOSPLIT, $8-24
	ARGUMENTS
	CMPB wide+8(FP), $0
	JEQ  pair
	EACH(SPREADWHOLE, mostWhole, restWhole)
	JMP  done

pair:
	EACH(SPREADPAIR, mostPairs, restPairs)

done:
	MOVQ CX, ret+16(FP)
	VZEROUPPER
	RET
