// The AVX-512 kernels for what a network computes between its matrix products.

#include "textflag.h"

// BEGIN puts zeros into Z14, and the one NaN of this package into Z15.
#define BEGIN \
	MOVL         $0x7fc00000, AX \
	VPBROADCASTD AX, Z15         \
	VPXORD       Z14, Z14, Z14

#define CANONICAL(z) \
	VCMPPS  $3, z, z, K7 \
	VMOVAPS Z15, K7, z

// LAST sets k to the lanes that the last vector of n numbers fills, and turns n into that vector's offset in bytes.
#define LAST(n, k) \
	DECQ  n        \
	MOVQ  n, CX    \
	ANDQ  $15, CX  \
	SUBQ  CX, n    \
	SHLQ  $2, n    \
	MOVL  $2, AX   \
	SHLL  CX, AX   \
	DECL  AX       \
	KMOVW AX, k

// TREE adds the lanes of a vector in the order of Dot.
#define TREE(z, y, x) \
	VEXTRACTF32X8 $1, z, Y3 \
	VADDPS        Y3, y, y  \
	VEXTRACTF128  $1, y, X3 \
	VADDPS        X3, x, x  \
	VMOVHLPS      x, x, X3  \
	VADDPS        X3, x, x  \
	VMOVSHDUP     x, X3     \
	VADDSS        X3, x, x

// PAIRS turns R9 and R10 into the bytes of a field and of a sample. K1 gets the lanes of a field, and K2 those of a
// sample's last vector, which is at R11.
#define PAIRS \
	MOVQ R9, R11  \
	LAST(R11, K1) \
	MOVQ R10, R11 \
	LAST(R11, K2) \
	SHLQ $2, R9   \
	SHLQ $2, R10

// func sumPairs512(y, sums, x *float32, n, dim, width int)
TEXT ·sumPairs512(SB), NOSPLIT, $0-48
	MOVQ y+0(FP), BX
	MOVQ sums+8(FP), DX
	MOVQ x+16(FP), SI
	MOVQ n+24(FP), R8
	MOVQ dim+32(FP), R9
	MOVQ width+40(FP), R10
	BEGIN
	PAIRS
	MOVL  $0x3f000000, AX // one half
	VMOVD AX, X13

sample:
	VMOVAPS Z14, Z0
	VMOVAPS Z14, Z1
	XORL    AX, AX

field:
	VADDPS  (SI)(AX*1), Z0, K1, Z0
	ADDQ    R9, AX
	CMPQ    AX, R10
	JLT     field
	CANONICAL(Z0)
	VMOVUPS Z0, K1, (DX)
	XORL    AX, AX
	JMP     more

square:
	VMOVUPS (SI)(AX*1), Z2
	VMULPS  Z2, Z2, Z2
	VADDPS  Z2, Z1, Z1
	ADDQ    $64, AX

more:
	CMPQ      AX, R11
	JLT       square
	VMOVUPS.Z (SI)(AX*1), K2, Z2
	VMULPS    Z2, Z2, Z2
	VADDPS    Z2, Z1, Z1
	VMULPS    Z0, Z0, Z0
	TREE(Z0, Y0, X0)
	TREE(Z1, Y1, X1)
	VSUBSS    X1, X0, X0
	VMULSS    X13, X0, X0
	CANONICAL(Z0)
	VMOVSS    X0, (BX)
	ADDQ      $4, BX
	ADDQ      R9, DX
	ADDQ      R10, SI
	DECQ      R8
	JNZ       sample
	VZEROUPPER
	RET

// PAIRSGRAD computes the given lanes of a gradient, and adds the old one to some. Z2 has the dimension of each lane.
#define PAIRSGRAD(lanes, added) \
	VPERMPS  Z0, Z2, Z3                \
	VSUBPS.Z (SI)(AX*1), Z3, lanes, Z3 \
	VMULPS   Z1, Z3, Z3                \
	VADDPS   (DI)(AX*1), Z3, added, Z3 \
	CANONICAL(Z3)                      \
	VMOVUPS  Z3, lanes, (DI)(AX*1)

// func sumPairsGrad512(dy, sums, x *float32, n, dim, width int, dx *float32, dims *[Line + 1]uint32, add bool)
TEXT ·sumPairsGrad512(SB), NOSPLIT, $0-65
	MOVQ         dy+0(FP), BX
	MOVQ         sums+8(FP), DX
	MOVQ         x+16(FP), SI
	MOVQ         n+24(FP), R8
	MOVQ         dim+32(FP), R9
	MOVQ         width+40(FP), R10
	MOVQ         dx+48(FP), DI
	MOVQ         dims+56(FP), AX
	VMOVDQU32    (AX), Z11
	VPBROADCASTD 64(AX), Z12
	VPBROADCASTD R9, Z13
	BEGIN
	PAIRS
	KXNORW       K3, K3, K3
	MOVBLZX      add+64(FP), AX
	NEGL         AX
	KMOVW        AX, K4
	KANDW        K4, K2, K5

sample:
	VMOVUPS.Z    (DX), K1, Z0
	VBROADCASTSS (BX), Z1
	VMOVAPS      Z11, Z2
	XORL         AX, AX
	JMP          more

whole:
	PAIRSGRAD(K3, K4)
	VPADDD  Z12, Z2, Z2 // the dimensions 16 lanes further, modulo dim
	VPSUBD  Z13, Z2, Z3
	VPMINUD Z3, Z2, Z2
	ADDQ    $64, AX

more:
	CMPQ AX, R11
	JLT  whole
	PAIRSGRAD(K2, K5)
	ADDQ $4, BX
	ADDQ R9, DX
	ADDQ R10, SI
	ADDQ R10, DI
	DECQ R8
	JNZ  sample
	VZEROUPPER
	RET

// func addReLURows512(dst, x *float32, rows, stride, n int)
TEXT ·addReLURows512(SB), NOSPLIT, $0-40
	MOVQ dst+0(FP), DI
	MOVQ x+8(FP), SI
	MOVQ rows+16(FP), R8
	MOVQ stride+24(FP), R9
	MOVQ n+32(FP), R10
	BEGIN

row:
	XORL AX, AX

column:
	VMOVUPS (DI)(AX*4), Z0
	VADDPS  (SI)(AX*4), Z0, Z0
	VCMPPS  $3, Z0, Z0, K1
	VMAXPS  Z14, Z0, Z0 // +0 for both zeros
	VMOVAPS Z15, K1, Z0
	VMOVUPS Z0, (DI)(AX*4)
	ADDQ    $16, AX
	CMPQ    AX, R10
	JLT     column
	LEAQ    (DI)(R9*4), DI
	DECQ    R8
	JNZ     row
	VZEROUPPER
	RET

// func activationGrad512(dx, dy, y *float32, scale float32, n int)
TEXT ·activationGrad512(SB), NOSPLIT, $0-40
	MOVQ         dx+0(FP), DI
	MOVQ         dy+8(FP), SI
	MOVQ         y+16(FP), DX
	VBROADCASTSS scale+24(FP), Z1
	MOVQ         n+32(FP), CX
	BEGIN
	XORL         AX, AX

next:
	VCMPPS   $1, (DX)(AX*4), Z14, K1 // 0 < y
	VMULPS.Z (SI)(AX*4), Z1, K1, Z0
	CANONICAL(Z0)
	VMOVUPS  Z0, (DI)(AX*4)
	ADDQ     $16, AX
	CMPQ     AX, CX
	JLT      next
	VZEROUPPER
	RET
