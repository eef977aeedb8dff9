#include "go_asm.h"
#include "textflag.h"

// LANES is the size of the type perRow, and ROW that of a slice.
#define LANES (4*const_BlockRows)
#define ROW 24

// EIGHT_ROWS puts the addresses of eight rows of the array at SI into R8 to R13, AX and BX.
#define EIGHT_ROWS \
	MOVQ (0*ROW)(SI), R8  \
	MOVQ (1*ROW)(SI), R9  \
	MOVQ (2*ROW)(SI), R10 \
	MOVQ (3*ROW)(SI), R11 \
	MOVQ (4*ROW)(SI), R12 \
	MOVQ (5*ROW)(SI), R13 \
	MOVQ (6*ROW)(SI), AX  \
	MOVQ (7*ROW)(SI), BX

// TRANSPOSE transposes the two matrices of four by four in the halves of Y0 to Y3.
#define TRANSPOSE \
	VUNPCKLPS Y1, Y0, Y4 \
	VUNPCKHPS Y1, Y0, Y5 \
	VUNPCKLPS Y3, Y2, Y6 \
	VUNPCKHPS Y3, Y2, Y7 \
	VUNPCKLPD Y6, Y4, Y0 \
	VUNPCKHPD Y6, Y4, Y1 \
	VUNPCKLPD Y7, Y5, Y2 \
	VUNPCKHPD Y7, Y5, Y3

// EACH_FOUR runs move for every four numbers of every eight rows. DX is the first of the numbers, and R14 the address of its
// lanes for these rows. The last four numbers may overlap those before them.
#define EACH_FOUR(move) \
	MOVQ    block+0(FP), DI   \
	MOVQ    rows+8(FP), SI    \
	MOVQ    n+16(FP), CX      \
	SUBQ    $4, CX            \
	MOVQ    $(const_BlockRows/8), R15 \
eight:                        \
	EIGHT_ROWS                \
	MOVQ    $-4, DX           \
four:                         \
	ADDQ    $4, DX            \
	CMPQ    DX, CX            \
	CMOVQGT CX, DX            \
	IMUL3Q  $LANES, DX, R14   \
	ADDQ    DI, R14           \
	move                      \
	CMPQ    DX, CX            \
	JLT     four              \
	ADDQ    $(8*ROW), SI      \
	ADDQ    $32, DI           \
	DECQ    R15               \
	JNZ     eight             \
	VZEROUPPER

#define LOAD_FOUR \
	VMOVUPS     (R8)(DX*4), X0          \
	VINSERTF128 $1, (R12)(DX*4), Y0, Y0 \
	VMOVUPS     (R9)(DX*4), X1          \
	VINSERTF128 $1, (R13)(DX*4), Y1, Y1 \
	VMOVUPS     (R10)(DX*4), X2         \
	VINSERTF128 $1, (AX)(DX*4), Y2, Y2  \
	VMOVUPS     (R11)(DX*4), X3         \
	VINSERTF128 $1, (BX)(DX*4), Y3, Y3  \
	TRANSPOSE                           \
	VMOVUPS     Y0, (0*LANES)(R14)      \
	VMOVUPS     Y1, (1*LANES)(R14)      \
	VMOVUPS     Y2, (2*LANES)(R14)      \
	VMOVUPS     Y3, (3*LANES)(R14)

#define STORE_FOUR \
	VMOVUPS      (0*LANES)(R14), Y0  \
	VMOVUPS      (1*LANES)(R14), Y1  \
	VMOVUPS      (2*LANES)(R14), Y2  \
	VMOVUPS      (3*LANES)(R14), Y3  \
	TRANSPOSE                        \
	VMOVUPS      X0, (R8)(DX*4)      \
	VEXTRACTF128 $1, Y0, (R12)(DX*4) \
	VMOVUPS      X1, (R9)(DX*4)      \
	VEXTRACTF128 $1, Y1, (R13)(DX*4) \
	VMOVUPS      X2, (R10)(DX*4)     \
	VEXTRACTF128 $1, Y2, (AX)(DX*4)  \
	VMOVUPS      X3, (R11)(DX*4)     \
	VEXTRACTF128 $1, Y3, (BX)(DX*4)

// func loadVector(block *lanes, rows *[BlockRows][]float32, n int)
TEXT ·loadVector(SB), NOSPLIT, $0-24
	EACH_FOUR(LOAD_FOUR)
	RET

// func storeVector(block *lanes, rows *[BlockRows][]float32, n int)
TEXT ·storeVector(SB), NOSPLIT, $0-24
	EACH_FOUR(STORE_FOUR)
	RET
