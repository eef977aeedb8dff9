#include "go_asm.h"
#include "textflag.h"

// R8 points to the lists. EACHn applies a macro to the first n vectors of a row, and to their registers.
#define EACH4(do) do(0, Z0); do(1, Z1); do(2, Z2); do(3, Z3)
#define EACH6(do) EACH4(do); do(4, Z4); do(5, Z5)
#define EACH8(do) EACH6(do); do(6, Z6); do(7, Z7)
#define EACH10(do) EACH8(do); do(8, Z8); do(9, Z9)
#define EACH13(do) EACH10(do); do(10, Z10); do(11, Z11); do(12, Z12)
#define EACH16(do) EACH13(do); do(13, Z13); do(14, Z14); do(15, Z15)
#define EACH20(do) EACH16(do); do(16, Z16); do(17, Z17); do(18, Z18); do(19, Z19)
#define EACH25(do) EACH20(do); do(20, Z20); do(21, Z21); do(22, Z22); do(23, Z23); do(24, Z24)

// The classes of VFPCLASSPS.
#define NAN_OR_MINUS_ZERO $0x85
#define NOT_FINITE $0x99

#define ZERO(i, z) VPXORD z, z, z
#define MASK(i) KMOVW (lists_masks+2*i)(R8), K1
#define LOAD(i, z) MASK(i); VMOVUPS.Z (64*i)(DI), K1, z
#define STORE(i, z) MASK(i); VMOVUPS z, K1, (64*i)(DI)
#define FETCH(i, z) PREFETCHT1 (64*i)(DI)(R9*2)
#define TERM(i, z) VFMADD231PS (64*i)(AX), Z31, z
#define UNUSUAL(i, z) VFPCLASSPSZ NAN_OR_MINUS_ZERO, z, K2; KORW K2, K3, K3
#define INFINITE(i, z) VFPCLASSPSZ NOT_FINITE, z, K2; KORW K2, K3, K3
#define COPY(i, z) LOAD(i, Z31); VMOVUPS Z31, (64*i)(SI); VADDPS Z31, z, z

// ROWS is addListed if the width is n vectors. BX counts the rows, and CX the terms.
#define ROWS(n, each, row, begin, term, end, other) \
	CMPQ         lists_width(R8), $(16*n)    \
	JNE          other                       \
row:                                         \
	each(FETCH)                              \
	each(ZERO)                               \
	TESTL        R11, R11                    \
	JZ           begin                       \
	each(LOAD)                               \
begin:                                       \
	MOVL         lists_ends(R8)(BX*4), DX    \
	CMPQ         CX, DX                      \
	JEQ          end                         \
	PCALIGN      $32                         \
term:                                        \
	MOVL         lists_places(R8)(CX*4), AX  \
	VBROADCASTSS lists_values(R8)(CX*4), Z31 \
	ADDQ         SI, AX                      \
	each(TERM)                               \
	INCQ         CX                          \
	CMPQ         CX, DX                      \
	JNE          term                        \
end:                                         \
	each(UNUSUAL)                            \
	KORTESTW     K3, K3                      \
	JNZ          done                        \
	each(STORE)                              \
	ADDQ         R9, DI                      \
	INCQ         BX                          \
	CMPQ         BX, R10                     \
	JLT          row                         \
other:

// func addListed(l *lists, b, c *float32, ldc, rows int, load bool) int
TEXT ·addListed(SB), NOSPLIT, $0-56
	MOVQ    l+0(FP), R8
	MOVQ    b+8(FP), SI
	MOVQ    c+16(FP), DI
	MOVQ    ldc+24(FP), R9
	MOVQ    rows+32(FP), R10
	MOVBLZX load+40(FP), R11
	SHLQ    $2, R9
	XORL    BX, BX
	XORL    CX, CX
	KXORW   K3, K3, K3
	ROWS(4, EACH4, row4, begin4, term4, end4, other4)
	ROWS(6, EACH6, row6, begin6, term6, end6, other6)
	ROWS(8, EACH8, row8, begin8, term8, end8, other8)
	ROWS(10, EACH10, row10, begin10, term10, end10, other10)
	ROWS(13, EACH13, row13, begin13, term13, end13, other13)
	ROWS(16, EACH16, row16, begin16, term16, end16, other16)
	ROWS(20, EACH20, row20, begin20, term20, end20, other20)
	ROWS(25, EACH25, row25, begin25, term25, end25, other25)

done:
	MOVQ BX, ret+48(FP)
	VZEROUPPER
	RET

// COPIES is copyListed if the width is n vectors.
#define COPIES(n, each, row, other) \
	CMPQ lists_width(R8), $(16*n) \
	JNE  other                    \
row:                              \
	each(COPY)                    \
	LEAQ (DI)(R9*4), DI           \
	ADDQ $(64*n), SI              \
	DECQ CX                       \
	JNZ  row                      \
other:

// func copyListed(l *lists, dst, b *float32, ldb, k int) bool
TEXT ·copyListed(SB), NOSPLIT, $0-41
	MOVQ  l+0(FP), R8
	MOVQ  dst+8(FP), SI
	MOVQ  b+16(FP), DI
	MOVQ  ldb+24(FP), R9
	MOVQ  k+32(FP), CX
	KXORW K3, K3, K3
	EACH25(ZERO)
	COPIES(4, EACH4, row4, other4)
	COPIES(6, EACH6, row6, other6)
	COPIES(8, EACH8, row8, other8)
	COPIES(10, EACH10, row10, other10)
	COPIES(13, EACH13, row13, other13)
	COPIES(16, EACH16, row16, other16)
	COPIES(20, EACH20, row20, other20)
	COPIES(25, EACH25, row25, other25)
	EACH25(INFINITE)
	KORTESTW K3, K3
	SETEQ    ret+40(FP)
	VZEROUPPER
	RET

DATA counting<>+0(SB)/8, $0x0706050403020100
DATA counting<>+8(SB)/8, $0x0f0e0d0c0b0a0908
GLOBL counting<>(SB), RODATA|NOPTR, $16

// LIST appends those of the terms in Z4, with the places in Z3, that are not 0. CX counts them.
#define LIST \
	VCMPPS      $4, Z0, Z4, K1             \
	KMOVW       K1, AX                     \
	VMOVDQA32   Z3, Z5                     \
	VCOMPRESSPS Z4, K1, Z4                 \
	VPCOMPRESSD Z5, K1, Z5                 \
	VMOVUPS     Z4, lists_values(R8)(CX*4) \
	VMOVDQU32   Z5, lists_places(R8)(CX*4) \
	POPCNTL     AX, AX                     \
	ADDQ        AX, CX                     \
	VPADDD      Z2, Z3, Z3

// func listTerms(l *lists, a *float32, lda, rows, k int)
TEXT ·listTerms(SB), NOSPLIT, $0-40
	MOVQ         l+0(FP), R8
	MOVQ         a+8(FP), SI
	MOVQ         lda+16(FP), R9
	MOVQ         k+32(FP), CX
	LEAQ         -1(CX), R10
	ANDQ         $-16, R10            // where the last vector of a row begins
	SUBQ         R10, CX
	MOVL         $1, AX
	SHLL         CX, AX
	DECL         AX
	KMOVW        AX, K2               // and its elements
	VPXORD       Z0, Z0, Z0
	VPBROADCASTD lists_width(R8), Z2
	VPSLLD       $2, Z2, Z2
	VPMOVZXBD    counting<>(SB), Z1
	VPMULLD      Z2, Z1, Z1           // the first places
	VPSLLD       $4, Z2, Z2           // and the way to the next ones
	XORL         BX, BX
	XORL         CX, CX

row:
	VMOVDQA32 Z1, Z3
	VMOVUPS.Z (SI)(R10*4), K2, Z7
	XORL      DX, DX
	TESTQ     R10, R10
	JZ        last

vector:
	VMOVUPS (SI)(DX*4), Z4
	LIST
	ADDQ    $16, DX
	CMPQ    DX, R10
	JLT     vector

last:
	VMOVAPS Z7, Z4
	LIST
	MOVL    CX, lists_ends(R8)(BX*4)
	LEAQ    (SI)(R9*4), SI
	INCQ    BX
	CMPQ    BX, rows+24(FP)
	JLT     row
	VZEROUPPER
	RET
