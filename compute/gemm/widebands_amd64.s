#include "textflag.h"

// The sums of a row, which are at an offset from DI.
#define LOAD(at, s0, s1, s2, s3, s4) \
	VMOVUPS (at)(DI), s0     \
	VMOVUPS (at+64)(DI), s1  \
	VMOVUPS (at+128)(DI), s2 \
	VMOVUPS (at+192)(DI), s3 \
	VMOVUPS (at+256)(DI), s4

#define STORE(at, s0, s1, s2, s3, s4) \
	VMOVUPS s0, (at)(DI)     \
	VMOVUPS s1, (at+64)(DI)  \
	VMOVUPS s2, (at+128)(DI) \
	VMOVUPS s3, (at+192)(DI) \
	VMOVUPS s4, (at+256)(DI)

// Adds the first of the terms of a row of A, which is at an offset from SI, and clears its bit.
#define TERM(terms, at, s0, s1, s2, s3, s4) \
	TZCNTQ       terms, BX          \
	VBROADCASTSS (at)(SI)(BX*4), Z0 \
	IMULL        $320, BX           \
	ADDQ         DX, BX             \
	VFMADD231PS  (BX), Z0, s0       \
	VFMADD231PS  64(BX), Z0, s1     \
	VFMADD231PS  128(BX), Z0, s2    \
	VFMADD231PS  192(BX), Z0, s3    \
	VFMADD231PS  256(BX), Z0, s4    \
	BLSRQ        terms, terms

// Asks for the next row of ahead.
#define FETCH \
	PREFETCHT1 (R12)    \
	PREFETCHT1 64(R12)  \
	PREFETCHT1 128(R12) \
	PREFETCHT1 192(R12) \
	PREFETCHT1 256(R12) \
	LEAQ       (R12)(R13*4), R12

// func panelWide(pairs int, a *float32, terms *uint64, there, always uint64, b, sums, ahead *float32, stride int)
TEXT ·panelWide(SB), NOSPLIT, $0-72
	MOVQ pairs+0(FP), CX
	MOVQ a+8(FP), SI
	MOVQ terms+16(FP), R8
	MOVQ b+40(FP), DX
	MOVQ sums+48(FP), DI
	MOVQ ahead+56(FP), R12
	MOVQ stride+64(FP), R13
pair:
	FETCH
	MOVQ (R8), AX
	MOVQ 8(R8), R9
	ANDQ there+24(FP), AX
	ANDQ there+24(FP), R9
	ORQ  always+32(FP), AX
	ORQ  always+32(FP), R9
	LOAD(0, Z1, Z2, Z3, Z4, Z5)
	LOAD(320, Z6, Z7, Z8, Z9, Z10)
	POPCNTQ AX, R10
	POPCNTQ R9, R11
	CMPQ    R11, R10
	CMOVQLT R11, R10
	TESTQ   R10, R10
	JZ      rest
	PCALIGN $32
both:
	TERM(AX, 0, Z1, Z2, Z3, Z4, Z5)
	TERM(R9, 256, Z6, Z7, Z8, Z9, Z10)
	DECQ R10
	JNZ  both
rest:
	FETCH
	TESTQ AX, AX
	JZ    other
first:
	TERM(AX, 0, Z1, Z2, Z3, Z4, Z5)
	JNZ first
other:
	TESTQ R9, R9
	JZ    next
second:
	TERM(R9, 256, Z6, Z7, Z8, Z9, Z10)
	JNZ second
next:
	STORE(0, Z1, Z2, Z3, Z4, Z5)
	STORE(320, Z6, Z7, Z8, Z9, Z10)
	ADDQ $512, SI
	ADDQ $16, R8
	ADDQ $640, DI
	DECQ CX
	JNZ  pair
	VZEROUPPER
	RET
