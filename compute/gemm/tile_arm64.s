#include "go_asm.h"
#include "textflag.h"
#include "../kernel/neon_arm64.h"

// A tile of C takes V0 to V23, four registers for each row. ROWS does something with every row.
#define ROWS(do) do(0); do(4); do(8); do(12); do(16); do(20)
#define CLEAR(row) ZERO(row); ZERO(row+2)
#define GET(row) LOAD(row, r9, 0); LOAD(row+2, r9, 32); ADD R8, R9
#define PUT(row) CANONICAL(row); CANONICAL(row+2); STORE(row, r7, 0); STORE(row+2, r7, 32); ADD R8, R7

// PRODUCTS adds element i of the register a, times the eight elements of B in the pair b, to a pair of the tile.
#define PRODUCTS(c, b, a, i) FMLA(c, b, a, i); FMLA(c+1, b+1, a, i)

// ACROSS is one term for an A whose columns lie in one piece: V24 and V25 have the column, y14 and y15 the row of B.
#define WHOLE(c, a, i) PRODUCTS(c, y14, a, i); PRODUCTS(c+2, y15, a, i)
#define ACROSS \
	FMOVQ (R2), F24    \
	FMOVD 16(R2), F25  \
	LOAD(y14, r5, 0)   \
	LOAD(y15, r5, 32)  \
	ADD   R4, R2       \
	ADD   R6, R5       \
	WHOLE(0, 24, 0); WHOLE(4, 24, 1); WHOLE(8, 24, 2); WHOLE(12, 24, 3); WHOLE(16, 25, 0); WHOLE(20, 25, 1)

// ALONG is one term for an A whose rows lie in one piece: element i of V24 to V29. That leaves one pair for B.
#define HALF(c, i) \
	PRODUCTS(c, y15, 24, i); PRODUCTS(c+4, y15, 25, i); PRODUCTS(c+8, y15, 26, i) \
	PRODUCTS(c+12, y15, 27, i); PRODUCTS(c+16, y15, 28, i); PRODUCTS(c+20, y15, 29, i)
#define ALONG(i) \
	LOAD(y15, r5, 0)  \
	HALF(0, i)        \
	LOAD(y15, r5, 32) \
	HALF(2, i)        \
	ADD R6, R5

// func tilesDirectVector(tiles, k int, a *float32, row, col int, b *float32, ldb int, c *float32, ldc int, load bool)
//
// One of row and col is 1.
TEXT ·tilesDirectVector(SB), NOSPLIT, $0-73
	MOVD  tiles+0(FP), R0
	MOVD  a+16(FP), R10
	MOVD  row+24(FP), R3
	MOVD  col+32(FP), R4
	MOVD  ldb+48(FP), R6
	MOVD  c+56(FP), R7
	MOVD  ldc+64(FP), R8
	MOVBU load+72(FP), R17
	LSL   $2, R3
	LSL   $2, R4
	LSL   $2, R6
	LSL   $2, R8

tile:
	MOVD k+8(FP), R1
	MOVD b+40(FP), R5
	MOVD R10, R2
	ADD  R3, R2, R12 // R12 to R16: the other rows of A
	ADD  R3, R12, R13
	ADD  R3, R13, R14
	ADD  R3, R14, R15
	ADD  R3, R15, R16
	ADD  R3, R16, R10
	CBZ  R17, clear
	MOVD R7, R9
	ROWS(GET)
	B    begin

clear:
	ROWS(CLEAR)

begin:
	CMP  $4, R3
	BNE  rows
	TBZ  $0, R1, across
	ACROSS
	SUBS $1, R1
	BEQ  done

across:
	ACROSS
	ACROSS
	SUBS $2, R1
	BNE  across
	B    done

rows:
	SUBS $4, R1
	BLT  rest

along:
	FMOVQ.P 16(R2), F24
	FMOVQ.P 16(R12), F25
	FMOVQ.P 16(R13), F26
	FMOVQ.P 16(R14), F27
	FMOVQ.P 16(R15), F28
	FMOVQ.P 16(R16), F29
	ALONG(0)
	ALONG(1)
	ALONG(2)
	ALONG(3)
	SUBS    $4, R1
	BGE     along

rest:
	ADDS $4, R1
	BEQ  done

one:
	FMOVS.P 4(R2), F24
	FMOVS.P 4(R12), F25
	FMOVS.P 4(R13), F26
	FMOVS.P 4(R14), F27
	FMOVS.P 4(R15), F28
	FMOVS.P 4(R16), F29
	ALONG(0)
	SUBS    $1, R1
	BNE     one

done:
	NANS
	ROWS(PUT)
	SUBS $1, R0
	BNE  tile
	RET

// TERM adds the first element of V24, times sixteen elements of the row of B at R2, to four registers.
#define TERM(c) LOAD(y10, r2, 16*(c)); LOAD(y11, r2, 16*(c)+32); PRODUCTS(c, y10, 24, 0); PRODUCTS(c+2, y11, 24, 0)

// These move four registers from and to their place in the row of C at R4.
#define FETCH(c) LOAD(c, r4, 16*(c)); LOAD(c+2, r4, 16*(c)+32)
#define KEEP(c) STORE(c, r4, 16*(c)); STORE(c+2, r4, 16*(c)+32)
#define FINISH(c) CANONICAL(c); CANONICAL(c+2); KEEP(c)

// ROW does something with the registers of rowN elements, and BAND with those of bandN.
#define ROW(do) do(0); do(4); do(8); do(12)
#define BAND(do) ROW(do); do(16)

// func rowVector(k int, x, b *float32, stride int, c *float32, load bool)
TEXT ·rowVector(SB), NOSPLIT, $0-41
	MOVD  k+0(FP), R0
	MOVD  x+8(FP), R1
	MOVD  b+16(FP), R2
	MOVD  stride+24(FP), R3
	MOVD  c+32(FP), R4
	MOVBU load+40(FP), R5
	ROW(CLEAR)
	CBZ   R5, next
	ROW(FETCH)

next:
	FMOVS.P 4(R1), F24
	ROW(TERM)
	ADD     R3<<2, R2
	SUBS    $1, R0
	BNE     next
	NANS
	ROW(FINISH)
	RET

// func panelVector(rows int, a *float32, terms *uint64, there, always uint64, b, sums, ahead *float32, stride int)
TEXT ·panelVector(SB), NOSPLIT, $0-72
	MOVD rows+0(FP), R0
	MOVD a+8(FP), R1
	MOVD terms+16(FP), R3
	MOVD there+24(FP), R5
	MOVD always+32(FP), R6
	MOVD b+40(FP), R7
	MOVD sums+48(FP), R4
	MOVD $(4*const_bandN), R8

row:
	MOVD.P 8(R3), R9
	AND    R5, R9
	ORR    R6, R9
	CBZ    R9, next
	BAND(FETCH)

term:
	RBIT  R9, R10
	CLZ   R10, R10
	FMOVS (R1)(R10<<2), F24
	MADD  R8, R7, R10, R2
	BAND(TERM)
	SUB   $1, R9, R10
	ANDS  R10, R9
	BNE   term
	BAND(KEEP)

next:
	ADD  $(4*const_panelK), R1
	ADD  R8, R4
	SUBS $1, R0
	BNE  row
	RET

// SIXTEEN sets each byte of the register v to the bit of its place in V30, if its element of A is not 0.
#define SIXTEEN(v) \
	READ(y2, r1)                   \
	READ(y3, r1)                   \
	Y(fcmeq, y2, y2, y14)          \
	Y(fcmeq, y3, y3, y14)          \
	VUZP1 V5.H8, V4.H8, V4.H8      \
	VUZP1 V7.H8, V6.H8, V6.H8      \
	VUZP1 V6.B16, V4.B16, V4.B16   \
	V(bic, v, 30, 4)

// func termsVector(terms *uint64, a *float32, rows int)
TEXT ·termsVector(SB), NOSPLIT, $0-24
	MOVD terms+0(FP), R0
	MOVD a+8(FP), R1
	MOVD rows+16(FP), R2
	MOVD $0x8040201008040201, R3
	VDUP R3, V30.D2
	ZERO(y14)

row:
	SIXTEEN(0)
	SIXTEEN(1)
	SIXTEEN(2)
	SIXTEEN(3)
	VADDP   V1.B16, V0.B16, V0.B16
	VADDP   V3.B16, V2.B16, V2.B16
	VADDP   V2.B16, V0.B16, V0.B16
	VADDP   V0.B16, V0.B16, V0.B16
	FMOVD.P F0, 8(R0)
	SUBS    $1, R2
	BNE     row
	RET

// func unusualVector(x *float32, n int) bool
TEXT ·unusualVector(SB), NOSPLIT, $0-17
	MOVD x+0(FP), R0
	MOVD n+8(FP), R9
	CONSTANT(y3, 0x80000000) // -0
	CONSTANT(y0, -1)         // all were usual

next:
	READ(y1, r0)
	Y(fcmeq, y2, y1, y1)
	Y(cmeq, y1, y1, y3)
	Y(bic, y2, y2, y1)
	Y(and, y0, y0, y2)
	REPEAT(next)
	V(and, 0, 0, 1)
	V(uminv, 0, 0, 0)
	FMOVS F0, R1
	CMPW  $0, R1
	CSET  EQ, R1
	MOVB  R1, ret+16(FP)
	RET
