#include "textflag.h"

// AX is the next occurrence, and Z15 the one NaN.
#define ARGUMENTS \
	MOVQ         x+0(FP), DI         \
	MOVQ         width+8(FP), R8     \
	MOVQ         rows+16(FP), SI     \
	MOVQ         stride+24(FP), R9   \
	MOVQ         index+32(FP), R10   \
	MOVQ         offsets+40(FP), R11 \
	MOVQ         weights+48(FP), R12 \
	MOVQ         bags+56(FP), CX     \
	MOVQ         mask+64(FP), AX     \
	KMOVW        AX, K1              \
	MOVL         $0x7fc00000, AX     \
	VPBROADCASTD AX, Z15             \
	MOVL         (R11), AX

// Loads the row of occurrence AX, which begins BX elements behind SI.
#define ROW(z) \
	MOVL      (R10)(AX*4), BX \
	IMULQ     R9, BX          \
	VMOVUPS.Z (SI)(BX*4), K1, z

#define CANONICAL(z) \
	VCMPPS  $3, z, z, K2 \
	VMOVAPS Z15, K2, z

#define NEXT \
	ADDQ $4, R11        \
	LEAQ (DI)(R8*4), DI \
	DECQ CX

// With AVX2, a row is a pair of vectors that may overlap. The second begins R13 elements behind the first.
#define PAIRARGUMENTS \
	MOVQ         x+0(FP), DI         \
	MOVQ         width+8(FP), R8     \
	MOVQ         rows+16(FP), SI     \
	MOVQ         stride+24(FP), R9   \
	MOVQ         index+32(FP), R10   \
	MOVQ         offsets+40(FP), R11 \
	MOVQ         weights+48(FP), R12 \
	MOVQ         bags+56(FP), CX     \
	MOVQ         columns+64(FP), R13 \
	SUBQ         $8, R13             \
	MOVL         $0x7fc00000, AX     \
	VMOVD        AX, X15             \
	VPBROADCASTD X15, Y15            \
	MOVL         (R11), AX

// Points BX to the row of occurrence AX, and fills Y4 with its weight.
#define OCCURRENCE \
	MOVL         (R10)(AX*4), BX \
	IMULQ        R9, BX          \
	LEAQ         (SI)(BX*4), BX  \
	VBROADCASTSS (R12)(AX*4), Y4

#define STOREPAIR(to) \
	VCMPPS    $3, Y0, Y0, Y4  \
	VCMPPS    $3, Y1, Y1, Y5  \
	VBLENDVPS Y4, Y15, Y0, Y0 \
	VBLENDVPS Y5, Y15, Y1, Y1 \
	VMOVUPS   Y0, (to)        \
	VMOVUPS   Y1, (to)(R13*4)

// func sumBagsVector(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, mask int)
TEXT ·sumBagsVector(SB), NOSPLIT, $0-72
	ARGUMENTS
bag:
	CMPL        AX, 4(R11)
	JGE         next
	ROW(Z0)
	VMULPS.BCST (R12)(AX*4), Z0, Z0
	JMP         more
add:
	ROW(Z1)
	VMULPS.BCST (R12)(AX*4), Z1, Z1
	VADDPS      Z1, Z0, Z0
more:
	INCL    AX
	CMPL    AX, 4(R11)
	JLT     add
	CANONICAL(Z0)
	VMOVUPS Z0, K1, (DI)
next:
	NEXT
	JNZ bag
	VZEROUPPER
	RET

// func spreadBagsVector(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, mask int)
TEXT ·spreadBagsVector(SB), NOSPLIT, $0-72
	ARGUMENTS
bag:
	VMOVUPS.Z (DI), K1, Z2
	JMP       more
add:
	ROW(Z0)
	VMULPS.BCST (R12)(AX*4), Z2, Z1
	VADDPS      Z1, Z0, Z0
	CANONICAL(Z0)
	VMOVUPS     Z0, K1, (SI)(BX*4)
	INCL        AX
more:
	CMPL AX, 4(R11)
	JLT  add
	NEXT
	JNZ  bag
	VZEROUPPER
	RET

// func sumBagsPair(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, columns int)
TEXT ·sumBagsPair(SB), NOSPLIT, $0-72
	PAIRARGUMENTS
bag:
	CMPL   AX, 4(R11)
	JGE    next
	OCCURRENCE
	VMULPS (BX), Y4, Y0
	VMULPS (BX)(R13*4), Y4, Y1
	JMP    more
add:
	OCCURRENCE
	VMULPS (BX), Y4, Y2
	VMULPS (BX)(R13*4), Y4, Y3
	VADDPS Y2, Y0, Y0
	VADDPS Y3, Y1, Y1
more:
	INCL AX
	CMPL AX, 4(R11)
	JLT  add
	STOREPAIR(DI)
next:
	NEXT
	JNZ bag
	VZEROUPPER
	RET

// func spreadBagsPair(x *float32, width int, rows *float32, stride int, index, offsets *int32, weights *float32, bags, columns int)
TEXT ·spreadBagsPair(SB), NOSPLIT, $0-72
	PAIRARGUMENTS
bag:
	VMOVUPS (DI), Y2
	VMOVUPS (DI)(R13*4), Y3
	JMP     more
add:
	OCCURRENCE
	VMULPS Y4, Y2, Y0
	VMULPS Y4, Y3, Y1
	VADDPS (BX), Y0, Y0
	VADDPS (BX)(R13*4), Y1, Y1
	STOREPAIR(BX)
	INCL   AX
more:
	CMPL AX, 4(R11)
	JLT  add
	NEXT
	JNZ  bag
	VZEROUPPER
	RET
