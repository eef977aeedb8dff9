#include "go_asm.h"
#include "textflag.h"

// AVX2 cannot mask bytes. So the last vector of a run is moved back until it ends with the run, and a run that is shorter than
// a vector goes number by number. DX is the length of the run, and CX the place in it.

// ONWARD moves to the next vector and repeats a loop, unless the run is done.
#define ONWARD(loop, done) \
	ADDQ    $8, CX     \
	CMPQ    CX, DX     \
	JGE     done       \
	LEAQ    -8(DX), AX \
	CMPQ    CX, AX     \
	CMOVQGT AX, CX     \
	JMP     loop

// func unpackAVX2(row, stored *float32, runs []run) int
TEXT ·unpackAVX2(SB), NOSPLIT, $0-48
	MOVQ row+0(FP), DI
	MOVQ stored+8(FP), SI
	MOVQ runs_base+16(FP), R8
	MOVQ runs_len+24(FP), R9
	XORL BX, BX               // counts the numbers

run:
	MOVQ         run_n(R8), DX
	XORL         CX, CX
	CMPB         run_int8(R8), $0
	JEQ          halves
	MOVBLZX      (SI), AX
	SHLL         $23, AX
	VMOVD        AX, X1
	VPBROADCASTD X1, Y1
	INCQ         SI
	CMPQ         DX, $8
	JLT          oneByte

eightBytes:
	VPMOVSXBD (SI)(CX*1), Y0
	VCVTDQ2PS Y0, Y0
	VMULPS    Y1, Y0, Y0
	VMOVUPS   Y0, (DI)(CX*4)
	ONWARD(eightBytes, next)

oneByte:
	MOVBLSX    (SI)(CX*1), AX
	VCVTSI2SSL AX, X1, X0
	VMULSS     X1, X0, X0
	VMOVSS     X0, (DI)(CX*4)
	INCQ       CX
	CMPQ       CX, DX
	JLT        oneByte
	JMP        next

halves:
	TESTQ DX, DX
	JEQ   next
	CMPQ  DX, $8
	JLT   oneHalf

eightHalves:
	VPMOVZXWD (SI)(CX*2), Y0
	VPSLLD    $16, Y0, Y0
	VMOVUPS   Y0, (DI)(CX*4)
	ONWARD(eightHalves, twice)

oneHalf:
	MOVWLZX (SI)(CX*2), AX
	SHLL    $16, AX
	MOVL    AX, (DI)(CX*4)
	INCQ    CX
	CMPQ    CX, DX
	JLT     oneHalf

twice:
	ADDQ DX, SI

next:
	ADDQ DX, SI
	LEAQ (DI)(DX*4), DI
	ADDQ DX, BX
	ADDQ $run__size, R8
	DECQ R9
	JNE  run
	MOVQ BX, ret+40(FP)
	VZEROUPPER
	RET

#define SHIFTXOR(bits) \
	MOVQ AX, CX    \
	SHRQ $bits, CX \
	XORQ CX, AX

// MIX is that of package random.
#define MIX \
	SHIFTXOR(30) \
	IMULQ R8, AX \
	SHIFTXOR(27) \
	IMULQ R9, AX \
	SHIFTXOR(31)

// HALVES leaves the upper halves of the words of Y0 in X0.
#define HALVES \
	VPSRLD       $16, Y0, Y0 \
	VEXTRACTI128 $1, Y0, X2  \
	VPACKUSDW    X2, X0, X0

// func packAVX2(stored, row *float32, runs []run, stream uint64, draws int) int
TEXT ·packAVX2(SB), 0, $1088-64
	MOVQ $0x9E3779B97F4A7C15, DX
	MOVQ $0xBF58476D1CE4E5B9, R8
	MOVQ $0x94D049BB133111EB, R9
	MOVQ stream+40(FP), DI
	LEAQ (DI)(DX*1), SI
	ROLQ $32, DI
	MOVQ SP, R10
	XORL BX, BX

draw:
	MOVQ SI, AX
	MIX
	XORQ DI, AX
	MIX
	MOVQ AX, (R10)(BX*2)
	LEAQ (SI)(DX*4), SI
	ADDQ $4, BX
	CMPQ BX, draws+48(FP)
	JLT  draw

	MOVQ     stored+0(FP), DI
	MOVQ     row+8(FP), SI
	MOVQ     runs_base+16(FP), R8
	MOVQ     runs_len+24(FP), R9
	XORL     BX, BX               // counts the numbers
	VPCMPEQD Y8, Y8, Y8
	VPSRLW   $8, X8, X9           // the low byte of each half
	VPSRLD   $1, Y8, Y8           // all but the sign

run:
	MOVQ  run_n(R8), DX
	XORL  CX, CX
	CMPB  run_int8(R8), $0
	JEQ   halves
	VPXOR X1, X1, X1
	CMPQ  DX, $8
	JLT   largestOfOne

largestOfEight:
	VPAND   (SI)(CX*4), Y8, Y0
	VPMAXUD Y0, Y1, Y1
	ONWARD(largestOfEight, exponent)

largestOfOne:
	VMOVD   (SI)(CX*4), X0
	VPAND   X0, X8, X0
	VPMAXUD X0, X1, X1
	INCQ    CX
	CMPQ    CX, DX
	JLT     largestOfOne

exponent:
	VEXTRACTI128 $1, Y1, X0
	VPMAXUD      X0, X1, X1
	VPSHUFD      $0x4e, X1, X0
	VPMAXUD      X0, X1, X1
	VPSHUFD      $0xb1, X1, X0
	VPMAXUD      X0, X1, X1
	VMOVD        X1, AX
	CMPL         AX, $(const_notFinite<<23)
	JGE          refuse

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
	VMOVD        CX, X1
	VPBROADCASTD X1, Y1
	XORL         CX, CX
	CMPQ         DX, $8
	JLT          oneByte

eightBytes:
	VMULPS     (SI)(CX*4), Y1, Y0
	VCVTTPS2DQ Y0, Y0
	VPMOVZXWD  (R10)(CX*2), Y2
	VPADDD     Y2, Y0, Y0
	HALVES
	VPAND      X9, X0, X0
	VPACKUSWB  X0, X0, X0
	VMOVQ      X0, (DI)(CX*1)
	ONWARD(eightBytes, next)

oneByte:
	VMULSS     (SI)(CX*4), X1, X0
	VCVTTSS2SI X0, AX
	MOVWLZX    (R10)(CX*2), R11
	ADDL       R11, AX
	SHRL       $16, AX
	MOVB       AX, (DI)(CX*1)
	INCQ       CX
	CMPQ       CX, DX
	JLT        oneByte
	JMP        next

halves:
	TESTQ DX, DX
	JEQ   next
	CMPQ  DX, $8
	JLT   oneHalf

eightHalves:
	VPMOVZXWD (R10)(CX*2), Y0
	VPADDD    (SI)(CX*4), Y0, Y0
	HALVES
	VMOVDQU   X0, (DI)(CX*2)
	ONWARD(eightHalves, twice)

oneHalf:
	MOVWLZX (R10)(CX*2), AX
	ADDL    (SI)(CX*4), AX
	SHRL    $16, AX
	MOVW    AX, (DI)(CX*2)
	INCQ    CX
	CMPQ    CX, DX
	JLT     oneHalf

twice:
	ADDQ DX, DI

next:
	ADDQ DX, DI
	LEAQ (SI)(DX*4), SI
	LEAQ (R10)(DX*2), R10
	ADDQ DX, BX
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
