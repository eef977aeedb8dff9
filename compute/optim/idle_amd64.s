#include "textflag.h"

// func withinVector(x []float32, lo, hi uint32) int
TEXT ·withinVector(SB), NOSPLIT, $0-40
	MOVQ         x_base+0(FP), SI
	MOVQ         x_len+8(FP), CX
	VBROADCASTSS lo+24(FP), Y4
	VBROADCASTSS hi+28(FP), Y5
	VPXOR        Y6, Y6, Y6
	XORL         AX, AX
	ANDQ         $-8, CX
	JZ           done
next:
	VMOVDQU   (SI)(AX*4), Y0
	VPADDD    Y0, Y0, Y0
	VPMAXUD   Y4, Y0, Y1
	VPMINUD   Y5, Y1, Y1
	VPCMPEQD  Y0, Y1, Y1 // clamping has not changed it
	VPCMPEQD  Y0, Y6, Y0
	VPOR      Y0, Y1, Y0
	VMOVMSKPS Y0, BX
	CMPL      BX, $0xff
	JNE       done
	ADDQ      $8, AX
	CMPQ      AX, CX
	JNE       next
done:
	MOVQ AX, ret+32(FP)
	VZEROUPPER
	RET
