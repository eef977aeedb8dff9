#include "textflag.h"

// func FetchSlices(slices [][]float32)
TEXT ·FetchSlices(SB), NOSPLIT, $0-24
	MOVD slices_base+0(FP), R0
	MOVD slices_len+8(FP), R1

slice:
	CBZ   R1, done
	SUB   $1, R1
	LDP.P 24(R0), (R2, R3)
	ADD   R3<<2, R2, R3
	AND   $-64, R2

line:
	PRFM (R2), PLDL2KEEP
	ADD  $64, R2
	CMP  R3, R2
	BLO  line
	B    slice

done:
	RET
