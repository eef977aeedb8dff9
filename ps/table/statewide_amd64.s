#include "go_asm.h"
#include "textflag.h"

// The draws come from the words 0, 4, 8 and so on of a stream. These are the first eight of those numbers, plus 1.
DATA firstWords<>+0(SB)/8, $0x1d1915110d090501
GLOBL firstWords<>(SB), RODATA|NOPTR, $8

// TAKE sets CX to the number of the next values, of which so many are left, and K1 to their mask.
#define TAKE(left) \
	MOVL    $16, CX  \
	CMPQ    left, CX \
	CMOVQLT left, CX \
	MOVL    $-1, AX  \
	BZHIL   CX, AX, AX \
	KMOVW   AX, K1

// func unpackWide(row, stored *float32, runs []run) int
TEXT ·unpackWide(SB), NOSPLIT, $0-48
	MOVQ row+0(FP), DI
	MOVQ stored+8(FP), SI
	MOVQ runs_base+16(FP), R8
	MOVQ runs_len+24(FP), R9
	XORL BX, BX               // counts the numbers

run:
	MOVQ         run_n(R8), DX
	CMPB         run_int8(R8), $0
	JEQ          halves
	MOVBLZX      (SI), AX
	SHLL         $23, AX
	VPBROADCASTD AX, Z1
	INCQ         SI

bytes:
	TAKE(DX)
	VPMOVSXBD.Z (SI), K1, Z0
	VCVTDQ2PS   Z0, Z0
	VMULPS      Z1, Z0, Z0
	VMOVUPS     Z0, K1, (DI)(BX*4)
	ADDQ        CX, SI
	ADDQ        CX, BX
	SUBQ        CX, DX
	JNE         bytes
	JMP         next

halves:
	TAKE(DX)
	VPMOVZXWD.Z (SI), K1, Z0
	VPSLLD      $16, Z0, Z0
	VMOVUPS     Z0, K1, (DI)(BX*4)
	LEAQ        (SI)(CX*2), SI
	ADDQ        CX, BX
	SUBQ        CX, DX
	JNE         halves

next:
	ADDQ $run__size, R8
	DECQ R9
	JNE  run
	MOVQ BX, ret+40(FP)
	VZEROUPPER
	RET

#define SHIFTXOR(bits) \
	VPSRLQ $bits, Z0, Z1 \
	VPXORQ Z1, Z0, Z0

// MIX is that of package random.
#define MIX \
	SHIFTXOR(30)       \
	VPMULLQ Z6, Z0, Z0 \
	SHIFTXOR(27)       \
	VPMULLQ Z7, Z0, Z0 \
	SHIFTXOR(31)

#define CONSTANT(value, to) \
	MOVQ         $value, AX \
	VPBROADCASTQ AX, to

// func packWide(stored, row *float32, runs []run, stream uint64, draws int) int
TEXT ·packWide(SB), 0, $1088-64
	CONSTANT(0x9E3779B97F4A7C15, Z5)
	CONSTANT(0xBF58476D1CE4E5B9, Z6)
	CONSTANT(0x94D049BB133111EB, Z7)
	CONSTANT(0x7FFFFFFF7FFFFFFF, Z8)
	MOVQ         stream+40(FP), AX
	VPBROADCASTQ AX, Z4
	VPMOVZXBQ    firstWords<>(SB), Z3
	VPMULLQ      Z5, Z3, Z3
	VPADDQ       Z4, Z3, Z3
	VPROLQ       $32, Z4, Z4
	VPSLLQ       $5, Z5, Z5
	MOVQ         SP, R10
	XORL         BX, BX

draw:
	VMOVDQA64 Z3, Z0
	MIX
	VPXORQ    Z4, Z0, Z0
	MIX
	VMOVDQU64 Z0, (R10)(BX*2)
	VPADDQ    Z5, Z3, Z3
	ADDQ      $32, BX
	CMPQ      BX, draws+48(FP)
	JLT       draw

	MOVQ stored+0(FP), DI
	MOVQ row+8(FP), SI
	MOVQ runs_base+16(FP), R8
	MOVQ runs_len+24(FP), R9
	XORL BX, BX               // counts the numbers

run:
	MOVQ  run_n(R8), DX
	CMPB  run_int8(R8), $0
	JEQ   halves
	MOVQ  DX, R11
	LEAQ  (SI)(BX*4), R12
	VPXOR X1, X1, X1

largest:
	TAKE(R11)
	VPANDD.Z      (R12), Z8, K1, Z0
	VPMAXUD       Z0, Z1, Z1
	ADDQ          $64, R12
	SUBQ          CX, R11
	JNE           largest
	VEXTRACTI64X4 $1, Z1, Y0
	VPMAXUD       Y0, Y1, Y1
	VEXTRACTI128  $1, Y1, X0
	VPMAXUD       X0, X1, X1
	VPSHUFD       $0x4e, X1, X0
	VPMAXUD       X0, X1, X1
	VPSHUFD       $0xb1, X1, X0
	VPMAXUD       X0, X1, X1
	VMOVD         X1, AX
	CMPL          AX, $(const_notFinite<<23)
	JGE           refuse

	// The exponent and the factor are those of packInt8.
	ADDL         $((1<<17)-1), AX
	SHRL         $23, AX
	SUBL         $6, AX
	MOVL         $const_leastExponent, CX
	CMPL         AX, CX
	CMOVLLT      CX, AX
	MOVB         AX, (DI)
	INCQ         DI
	MOVL         $(2*127+16), CX
	SUBL         AX, CX
	SHLL         $23, CX
	VPBROADCASTD CX, Z1

bytes:
	TAKE(DX)
	VMULPS.Z   (SI)(BX*4), Z1, K1, Z0
	VCVTTPS2DQ Z0, Z0
	VPMOVZXWD  (R10)(BX*2), Z2
	VPADDD     Z2, Z0, Z0
	VPSRAD     $16, Z0, Z0
	VPMOVDB    Z0, K1, (DI)
	ADDQ       CX, DI
	ADDQ       CX, BX
	SUBQ       CX, DX
	JNE        bytes
	JMP        next

halves:
	TAKE(DX)
	VPMOVZXWD (R10)(BX*2), Z2
	VPADDD.Z  (SI)(BX*4), Z2, K1, Z0
	VPSRLD    $16, Z0, Z0
	VPMOVDW   Z0, K1, (DI)
	LEAQ      (DI)(CX*2), DI
	ADDQ      CX, BX
	SUBQ      CX, DX
	JNE       halves

next:
	ADDQ $run__size, R8
	DECQ R9
	JNE  run
	JMP  done

refuse:
	XORL BX, BX

done:
	MOVQ BX, ret+56(FP)
	VZEROUPPER
	RET
