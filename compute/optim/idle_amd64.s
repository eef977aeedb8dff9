#include "go_asm.h"
#include "textflag.h"

// func idleVector(u, w, m, v *float32, group, n int, f *stepFactors, usualRate float32, greatest uint32) int
TEXT ·idleVector(SB), NOSPLIT, $0-72
	MOVQ u+0(FP), DI
	MOVQ w+8(FP), SI
	MOVQ m+16(FP), R8
	MOVQ v+24(FP), R9
	MOVQ group+32(FP), R10
	MOVQ f+48(FP), AX
	VBROADCASTSS 0(AX), Y7   // beta1
	VBROADCASTSS 4(AX), Y8   // rest1
	VBROADCASTSS 8(AX), Y9   // beta2
	VBROADCASTSS 12(AX), Y10 // rest2
	VBROADCASTSS 16(AX), Y11 // correct1
	VBROADCASTSS 20(AX), Y12 // correct2
	VBROADCASTSS 24(AX), Y13 // epsilon
	VBROADCASTSS 28(AX), Y14 // decay
	VBROADCASTSS 32(AX), Y15 // coupled
	MOVL         $const_vanishing, DX
	VMOVD        DX, X6
	VPBROADCASTD X6, Y6
	XORL         DX, DX      // elements moved

next:
	VPXOR Y5, Y5, Y5         // the greatest magnitude in each row, shifted left by one
	XORL  BX, BX

	// Short loops let the processor overlap more square roots and divisions than one long loop would.
moments:
	VMULPS  (SI)(BX*4), Y15, Y1
	VXORPS  Y2, Y2, Y2
	VADDPS  Y1, Y2, Y2       // the gradient, which is never -0
	VMULPS  (R8)(BX*4), Y7, Y3
	VMULPS  Y2, Y8, Y4
	VADDPS  Y4, Y3, Y3
	VMOVUPS Y3, (R8)(BX*4)
	VMULPS  Y2, Y2, Y4
	VMULPS  Y4, Y10, Y4
	VMULPS  (R9)(BX*4), Y9, Y1
	VADDPS  Y4, Y1, Y1
	VMOVUPS Y1, (R9)(BX*4)
	ADDQ    $8, BX
	CMPQ    BX, R10
	JNE     moments
	XORL    BX, BX

direction:
	VMULPS  (R9)(BX*4), Y12, Y1
	VSQRTPS Y1, Y1
	VADDPS  Y13, Y1, Y1
	VMULPS  (R8)(BX*4), Y11, Y3
	VDIVPS  Y1, Y3, Y3
	VMULPS  (SI)(BX*4), Y14, Y1
	VADDPS  Y1, Y3, Y3
	VMOVUPS Y3, (DI)(BX*4)
	VPADDD  Y3, Y3, Y3
	VPMAXUD Y3, Y5, Y5
	ADDQ    $8, BX
	CMPQ    BX, R10
	JNE     direction

	VPSRLD       $1, Y5, Y5
	VBROADCASTSS greatest+60(FP), Y0
	VPCMPGTD     Y0, Y5, Y0
	VMOVMSKPS    Y0, BX
	TESTL        BX, BX
	JNZ          done
	VPCMPGTD     Y6, Y5, Y5
	VBROADCASTSS stepFactors_rate(AX), Y0
	VBROADCASTSS usualRate+56(FP), Y1
	VBLENDVPS    Y5, Y1, Y0, Y5
	XORL         BX, BX      // it is 0 already, but the loads need not wait for that

move:
	VMULPS  (DI)(BX*4), Y5, Y1
	VMOVUPS (SI)(BX*4), Y0
	VSUBPS  Y1, Y0, Y0
	VMOVUPS Y0, (SI)(BX*4)
	ADDQ    $8, BX
	CMPQ    BX, R10
	JNE     move

	LEAQ (SI)(R10*4), SI
	LEAQ (R8)(R10*4), R8
	LEAQ (R9)(R10*4), R9
	ADDQ R10, DX
	CMPQ DX, n+40(FP)
	JNE  next

done:
	MOVQ DX, ret+64(FP)
	VZEROUPPER
	RET
