#include "go_asm.h"
#include "textflag.h"

// ROWn takes the number of a row of the tile, the register that points to its part of A, and its n sums. It applies one macro
// to the row, another to each sum but the last, and a third to that. These also get the register with their columns of B.
#define ROW4(row, do, last, i, from, a, b, c, d) row(i, from); do(0, Z25, a); do(1, Z26, b); do(2, Z27, c); last(3, Z28, d)
#define ROW5(row, do, last, i, from, a, b, c, d, e) row(i, from); do(0, Z25, a); do(1, Z26, b); do(2, Z27, c); do(3, Z28, d); last(4, Z29, e)
#define ROW6(row, do, last, i, from, a, b, c, d, e, f) row(i, from); do(0, Z25, a); do(1, Z26, b); do(2, Z27, c); do(3, Z28, d); do(4, Z29, e); last(5, Z30, f)

#define TILE4(row, do, last) \
	ROW4(row, do, last, 0, R8, Z0, Z1, Z2, Z3) \
	ROW4(row, do, last, 1, R9, Z4, Z5, Z6, Z7) \
	ROW4(row, do, last, 2, R10, Z8, Z9, Z10, Z11) \
	ROW4(row, do, last, 3, R11, Z12, Z13, Z14, Z15) \
	ROW4(row, do, last, 4, R12, Z16, Z17, Z18, Z19) \
	ROW4(row, do, last, 5, R13, Z20, Z21, Z22, Z23)

#define TILE5(row, do, last) \
	ROW5(row, do, last, 0, R8, Z0, Z1, Z2, Z3, Z4) \
	ROW5(row, do, last, 1, R9, Z5, Z6, Z7, Z8, Z9) \
	ROW5(row, do, last, 2, R10, Z10, Z11, Z12, Z13, Z14) \
	ROW5(row, do, last, 3, R11, Z15, Z16, Z17, Z18, Z19) \
	ROW5(row, do, last, 4, R12, Z20, Z21, Z22, Z23, Z24)

#define TILE6(row, do, last) \
	ROW6(row, do, last, 0, R8, Z0, Z1, Z2, Z3, Z4, Z5) \
	ROW6(row, do, last, 1, R9, Z6, Z7, Z8, Z9, Z10, Z11) \
	ROW6(row, do, last, 2, R10, Z12, Z13, Z14, Z15, Z16, Z17) \
	ROW6(row, do, last, 3, R11, Z18, Z19, Z20, Z21, Z22, Z23)

#define RIGHT4(at) VMOVUPS (at)(DX), Z25; VMOVUPS (at+64)(DX), Z26; VMOVUPS (at+128)(DX), Z27; VMOVUPS (at+192)(DX), Z28
#define RIGHT5(at) RIGHT4(at); VMOVUPS (at+256)(DX), Z29
#define RIGHT6(at) RIGHT5(at); VMOVUPS (at+320)(DX), Z30

#define FINDA(i, from) MOVQ (broadCall_ofA+8*i)(R14), from; ADDQ SI, from
#define FINDC(i, from) MOVQ (broadCall_ofC+8*i)(R14), AX; ADDQ DI, AX
#define LEFT(i, from) VBROADCASTSS (from)(AX*1), Z31

#define ZERO(j, right, z) VPXORD z, z, z
#define FETCH(j, right, z) PREFETCHT0 (64*j)(AX)
#define LOAD(j, right, z) VMOVUPS (64*j)(AX), z
#define LOADLAST(j, right, z) VMOVUPS.Z (64*j)(AX), K1, z
#define TERM(j, right, z) VFMADD231PS right, Z31, z

// Any NaN becomes the one of package kernel, which is in Z31.
#define CANONICAL(z) VCMPPS $3, z, z, K2; VMOVAPS Z31, K2, z
#define STORE(j, right, z) CANONICAL(z); VMOVUPS z, (64*j)(AX)
#define STORELAST(j, right, z) CANONICAL(z); VMOVUPS z, K1, (64*j)(AX)

// TILES is tilesBroad for n vectors. It takes two terms at a time, and begins with the second if their number is odd.
#define TILES(n, each, rights, tile, fresh, begin, first, second, other) \
	CMPQ         broadCall_vectors(R14), $n \
	JNE          other                      \
tile:                                       \
	each(FINDA, ZERO, ZERO)                 \
	CMPB         broadCall_load(R14), $0    \
	JEQ          fresh                      \
	each(FINDC, LOAD, LOADLAST)             \
	JMP          begin                      \
fresh:                                      \
	each(FINDC, FETCH, FETCH)               \
begin:                                      \
	XORL         AX, AX                     \
	MOVQ         broadCall_b(R14), DX       \
	MOVQ         broadCall_k(R14), CX       \
	TESTB        $1, CX                     \
	JZ           first                      \
	SUBQ         $(64*n), DX                \
	JMP          second                     \
	PCALIGN      $32                        \
first:                                      \
	rights(0)                               \
	each(LEFT, TERM, TERM)                  \
	ADDQ         BX, AX                     \
second:                                     \
	rights(64*n)                            \
	each(LEFT, TERM, TERM)                  \
	ADDQ         BX, AX                     \
	ADDQ         $(128*n), DX               \
	SUBQ         $2, CX                     \
	JGT          first                      \
	MOVL         $0x7fc00000, AX            \
	VPBROADCASTD AX, Z31                    \
	each(FINDC, STORE, STORELAST)           \
	ADDQ         broadCall_nextA(R14), SI   \
	ADDQ         broadCall_nextC(R14), DI   \
	DECQ         R15                        \
	JNZ          tile                       \
other:

// func tilesBroad(call *broadCall)
TEXT ·tilesBroad(SB), NOSPLIT, $0-8
	MOVQ  call+0(FP), R14
	MOVQ  broadCall_a(R14), SI
	MOVQ  broadCall_c(R14), DI
	MOVQ  broadCall_col(R14), BX
	MOVQ  broadCall_tiles(R14), R15
	KMOVW broadCall_last(R14), K1
	TILES(4, TILE4, RIGHT4, tile4, fresh4, begin4, first4, second4, other4)
	TILES(5, TILE5, RIGHT5, tile5, fresh5, begin5, first5, second5, other5)
	TILES(6, TILE6, RIGHT6, tile6, fresh6, begin6, first6, second6, other6)
	VZEROUPPER
	RET
