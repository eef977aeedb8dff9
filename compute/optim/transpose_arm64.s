#include "go_asm.h"
#include "textflag.h"

// LANES is the size of the type perRow, and ROW that of a slice.
#define LANES (4*const_BlockRows)
#define ROW 24

// TRANSPOSE transposes the matrix in V0 to V3.
#define TRANSPOSE \
	VTRN1 V1.S4, V0.S4, V4.S4 \
	VTRN2 V1.S4, V0.S4, V5.S4 \
	VTRN1 V3.S4, V2.S4, V6.S4 \
	VTRN2 V3.S4, V2.S4, V7.S4 \
	VTRN1 V6.D2, V4.D2, V0.D2 \
	VTRN1 V7.D2, V5.D2, V1.D2 \
	VTRN2 V6.D2, V4.D2, V2.D2 \
	VTRN2 V7.D2, V5.D2, V3.D2

// EACH_FOUR runs move for every four numbers of every four rows. R4 to R7 have their addresses in the rows, and R8 that in
// the lanes of the first number. The last four numbers may overlap those before them.
#define EACH_FOUR(move) \
	MOVD block+0(FP), R0    \
	MOVD rows+8(FP), R1     \
	MOVD n+16(FP), R2       \
	SUB  $4, R2             \
	MOVD $(const_BlockRows/4), R9 \
	MOVD $LANES, R10        \
some:                       \
	MOVD $-4, R3            \
four:                       \
	ADD  $4, R3             \
	CMP  R2, R3             \
	CSEL GT, R2, R3, R3     \
	ADDRESS(0, R4)          \
	ADDRESS(1, R5)          \
	ADDRESS(2, R6)          \
	ADDRESS(3, R7)          \
	MADD R10, R0, R3, R8    \
	move                    \
	CMP  R2, R3             \
	BLT  four               \
	ADD  $(4*ROW), R1       \
	ADD  $16, R0            \
	SUBS $1, R9             \
	BNE  some

#define ADDRESS(row, r) \
	MOVD (row*ROW)(R1), r \
	ADD  R3<<2, r

#define LOAD_FOUR \
	FMOVQ (R4), F0          \
	FMOVQ (R5), F1          \
	FMOVQ (R6), F2          \
	FMOVQ (R7), F3          \
	TRANSPOSE               \
	FMOVQ F0, (0*LANES)(R8) \
	FMOVQ F1, (1*LANES)(R8) \
	FMOVQ F2, (2*LANES)(R8) \
	FMOVQ F3, (3*LANES)(R8)

#define STORE_FOUR \
	FMOVQ (0*LANES)(R8), F0 \
	FMOVQ (1*LANES)(R8), F1 \
	FMOVQ (2*LANES)(R8), F2 \
	FMOVQ (3*LANES)(R8), F3 \
	TRANSPOSE               \
	FMOVQ F0, (R4)          \
	FMOVQ F1, (R5)          \
	FMOVQ F2, (R6)          \
	FMOVQ F3, (R7)

// func loadVector(block *lanes, rows *[BlockRows][]float32, n int)
TEXT ·loadVector(SB), NOSPLIT, $0-24
	EACH_FOUR(LOAD_FOUR)
	RET

// func storeVector(block *lanes, rows *[BlockRows][]float32, n int)
TEXT ·storeVector(SB), NOSPLIT, $0-24
	EACH_FOUR(STORE_FOUR)
	RET
