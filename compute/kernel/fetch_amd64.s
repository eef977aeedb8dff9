#include "textflag.h"

// func FetchSlices(slices [][]float32)
TEXT ·FetchSlices(SB), NOSPLIT, $0-24
	MOVQ slices_base+0(FP), SI
	MOVQ slices_len+8(FP), CX

slice:
	DECQ CX
	JLT  done
	MOVQ (SI), AX
	MOVQ 8(SI), BX
	ADDQ $24, SI
	LEAQ (AX)(BX*4), BX
	ANDQ $-64, AX

line:
	PREFETCHT1 (AX)
	ADDQ       $64, AX
	CMPQ       AX, BX
	JCS        line
	JMP        slice

done:
	RET
