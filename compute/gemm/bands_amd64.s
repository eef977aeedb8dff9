#include "textflag.h"

// func panelVector(rows int, a *float32, terms *uint64, there, always uint64, b, sums, ahead *float32, stride int)
TEXT ·panelVector(SB), NOSPLIT, $0-72
	MOVQ rows+0(FP), CX
	MOVQ a+8(FP), SI
	MOVQ terms+16(FP), R8
	MOVQ b+40(FP), DX
	MOVQ sums+48(FP), DI
	MOVQ ahead+56(FP), R12
	MOVQ stride+64(FP), R13
	LEAQ 20480(DX), R9 // the next panel, of which every row fetches a part
	ADDQ $128, DX      // so that most displacements take one byte
row:
	PREFETCHT1 (R9)
	PREFETCHT1 64(R9)
	PREFETCHT1 128(R9)
	PREFETCHT1 (R12)
	PREFETCHT1 64(R12)
	PREFETCHT1 128(R12)
	PREFETCHT1 192(R12)
	PREFETCHT1 256(R12)
	LEAQ (R12)(R13*4), R12
	MOVQ (R8), AX
	ANDQ there+24(FP), AX
	ORQ  always+32(FP), AX
	JZ   next
	VMOVUPS 0(DI), Y1
	VMOVUPS 32(DI), Y2
	VMOVUPS 64(DI), Y3
	VMOVUPS 96(DI), Y4
	VMOVUPS 128(DI), Y5
	VMOVUPS 160(DI), Y6
	VMOVUPS 192(DI), Y7
	VMOVUPS 224(DI), Y8
	VMOVUPS 256(DI), Y9
	VMOVUPS 288(DI), Y10
	PCALIGN $32
term:
	TZCNTQ       AX, BX
	VBROADCASTSS (SI)(BX*4), Y0
	IMULL        $320, BX
	ADDQ         DX, BX
	VFMADD231PS  -128(BX), Y0, Y1
	VFMADD231PS  -96(BX), Y0, Y2
	VFMADD231PS  -64(BX), Y0, Y3
	VFMADD231PS  -32(BX), Y0, Y4
	VFMADD231PS  0(BX), Y0, Y5
	VFMADD231PS  32(BX), Y0, Y6
	VFMADD231PS  64(BX), Y0, Y7
	VFMADD231PS  96(BX), Y0, Y8
	VFMADD231PS  128(BX), Y0, Y9
	VFMADD231PS  160(BX), Y0, Y10
	LEAQ -1(AX), BX
	ANDQ BX, AX
	JNZ  term
	VMOVUPS Y1, 0(DI)
	VMOVUPS Y2, 32(DI)
	VMOVUPS Y3, 64(DI)
	VMOVUPS Y4, 96(DI)
	VMOVUPS Y5, 128(DI)
	VMOVUPS Y6, 160(DI)
	VMOVUPS Y7, 192(DI)
	VMOVUPS Y8, 224(DI)
	VMOVUPS Y9, 256(DI)
	VMOVUPS Y10, 288(DI)
next:
	ADDQ $192, R9
	ADDQ $256, SI
	ADDQ $8, R8
	ADDQ $320, DI
	DECQ CX
	JNZ  row
	VZEROUPPER
	RET

// Byte i of the word gets a bit for each of eight elements that is not 0.
#define TERMS(i) \
	VCMPPS    $4, (32*i)(SI), Y0, Y1 \
	VMOVMSKPS Y1, AX                 \
	MOVB      AX, (i)(DI)

// func termsVector(terms *uint64, a *float32, rows int)
TEXT ·termsVector(SB), NOSPLIT, $0-24
	MOVQ   terms+0(FP), DI
	MOVQ   a+8(FP), SI
	MOVQ   rows+16(FP), CX
	VXORPS Y0, Y0, Y0
row:
	TERMS(0)
	TERMS(1)
	TERMS(2)
	TERMS(3)
	TERMS(4)
	TERMS(5)
	TERMS(6)
	TERMS(7)
	ADDQ $256, SI
	ADDQ $8, DI
	DECQ CX
	JNZ  row
	VZEROUPPER
	RET

// func unusualVector(x *float32, n int) bool
TEXT ·unusualVector(SB), NOSPLIT, $0-17
	MOVQ     x+0(FP), SI
	MOVQ     n+8(FP), CX
	VPCMPEQD Y0, Y0, Y0
	VPSLLD   $31, Y0, Y0 // -0
	VXORPS   Y1, Y1, Y1
next:
	VMOVUPS  (SI), Y2
	VMOVUPS  32(SI), Y3
	VCMPPS   $3, Y2, Y3, Y4
	VPCMPEQD Y0, Y2, Y2
	VPCMPEQD Y0, Y3, Y3
	VPOR     Y2, Y3, Y2
	VPOR     Y2, Y4, Y2
	VPOR     Y2, Y1, Y1
	ADDQ     $64, SI
	SUBQ     $16, CX
	JNZ      next
	VPTEST   Y1, Y1
	SETNE    ret+16(FP)
	VZEROUPPER
	RET
