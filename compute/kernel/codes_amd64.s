#include "textflag.h"

// func dotCodesVector(dst *int32, codes *uint8, q *int8, quads, blocks int) int32
TEXT ·dotCodesVector(SB), NOSPLIT, $0-44
	MOVQ     dst+0(FP), DI
	MOVQ     codes+8(FP), SI
	MOVQ     q+16(FP), BX
	MOVQ     quads+24(FP), R8
	MOVQ     blocks+32(FP), R9
	LEAQ     (BX)(R8*4), BX
	NEGQ     R8
	VPCMPEQD Y5, Y5, Y5
	VPABSW   Y5, Y6            // ones
	VPSLLD   $31, Y5, Y5       // the largest products so far

block:
	VPXOR Y0, Y0, Y0
	VPXOR Y1, Y1, Y1
	MOVQ  R8, CX

	PCALIGN $64

quad:
	VPBROADCASTD (BX)(CX*4), Y2
	PREFETCHT0   4096(SI)
	VMOVDQU      (SI), Y3
	VMOVDQU      32(SI), Y4
	VPMADDUBSW   Y2, Y3, Y3
	VPMADDUBSW   Y2, Y4, Y4
	VPMADDWD     Y6, Y3, Y3
	VPMADDWD     Y6, Y4, Y4
	VPADDD       Y3, Y0, Y0
	VPADDD       Y4, Y1, Y1
	ADDQ         $64, SI
	INCQ         CX
	JNZ          quad

	VMOVDQU Y0, (DI)
	VMOVDQU Y1, 32(DI)
	VPMAXSD Y0, Y5, Y5
	VPMAXSD Y1, Y5, Y5
	ADDQ    $64, DI
	DECQ    R9
	JNZ     block

	VEXTRACTI128 $1, Y5, X0
	VPMAXSD      X0, X5, X5
	VPSHUFD      $0x4e, X5, X0
	VPMAXSD      X0, X5, X5
	VPSHUFD      $0xb1, X5, X0
	VPMAXSD      X0, X5, X5
	VMOVD        X5, AX
	MOVL         AX, ret+40(FP)
	VZEROUPPER
	RET
