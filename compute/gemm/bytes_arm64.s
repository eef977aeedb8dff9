#include "go_asm.h"
#include "textflag.h"
#include "../kernel/neon_arm64.h"

// Both kernels have one frame, TILES, and take one strip of B at a time. R0 has the call, R1 a row of A, R2 a strip of B, R3 a row
// of C, R4 the row that is added, R5 the number of the row, R6 the first column of the strip, and R7 counts groups.
//
// The offset of A adds byteMax times the sum of its column of B to every sum. So the sums begin with the negative of that, which is
// computed first, from a row of A that has nothing but the offset, and is kept in V24 to V27.

#define scvtf 0x4E21D800
#define fmla 0x4E20CC00
#define neg 0x6EA0B800
#define addp 0x4EA0BC00

// These multiply the lower eight bytes to 16 bits, or with |upper the others. sadalp adds pairs of such sums to 32 bits.
#define smull 0x0E20C000
#define smlal 0x0E208000
#define upper 0x40000000
#define sadalp 0x4E606800

// SDOT adds to each element of d the dot product of its word of a with word i of b.
#define SDOT(d, a, b, i) V(0x4F80E000 | ((i)&1)<<21 | ((i)>>1)<<11, d, a, b)

#define COPY4(d, a) Y(orr, d, a, a); Y(orr, (d)+2, (a)+2, (a)+2)

// REWIND goes to the first group of row R5 and of the strip.
#define REWIND \
	MOVD byteTiles_stripBytes(R0), R8 \
	MOVD byteTiles_a(R0), R1          \
	LSR  $4, R5, R9                   \
	MADD R8, R1, R9, R1               \
	AND  $15, R5, R9                  \
	ADD  R9<<2, R1                    \
	MOVD byteTiles_b(R0), R2          \
	LSR  $4, R6, R9                   \
	MADD R8, R2, R9, R2               \
	MOVD byteTiles_groups(R0), R7

// ROW finishes the sums in four registers from s on. R10 points to the scales of the strip, R11 to the scale of the row.
// V28 has the floor, and fmax keeps a NaN.
#define ROW(s) \
	VLD1R.P 4(R11), [V29.S4]                       \
	VLD1    (R10), [V16.S4, V17.S4, V18.S4, V19.S4] \
	VLD1    (R4), [V20.S4, V21.S4, V22.S4, V23.S4]  \
	SCALE(s, 0); SCALE(s, 1); SCALE(s, 2); SCALE(s, 3) \
	VST1    [V20.S4, V21.S4, V22.S4, V23.S4], (R3)  \
	ADD     R12<<2, R3                              \
	ADD     R13<<2, R4                              \
	ADD     $1, R5

#define SCALE(s, i) V(scvtf, (s)+i, (s)+i, 0); V(fmul, 16+i, 16+i, 29); V(fmla, 20+i, (s)+i, 16+i); V(fmax, 20+i, 20+i, 28)

#define TILES \
	MOVD  t+0(FP), R0                  \
	MOVD  byteTiles_cRow(R0), R12      \
	MOVD  byteTiles_addRow(R0), R13    \
	ADD   $byteTiles_floor, R0, R8     \
	VLD1R (R8), [V28.S4]               \
	MOVD  ZR, R6                       \
strip:                                 \
	MOVD  ZR, R5                       \
	MOVD  byteTiles_c(R0), R3          \
	ADD   R6<<2, R3                    \
	MOVD  byteTiles_add(R0), R4        \
	ADD   R6<<2, R4                    \
	MOVD  byteTiles_bScales(R0), R10   \
	ADD   R6<<2, R10                   \
	MOVD  byteTiles_aScales(R0), R11   \
	REWIND                             \
	CLEAR                              \
column:                                \
	COLUMN                             \
	SUBS  $1, R7                       \
	BNE   column                       \
	KEEP                               \
tile:                                  \
	REWIND                             \
	START                              \
group:                                 \
	GROUP                              \
	SUBS  $1, R7                       \
	BNE   group                        \
	FINISH                             \
	MOVD  byteTiles_rows(R0), R8       \
	CMP   R8, R5                       \
	BLT   tile                         \
	ADD   $16, R6                      \
	MOVD  byteTiles_strips(R0), R8     \
	CMP   R8<<4, R6                    \
	BLT   strip                        \
	RET

#define NEXTWORD VLD1.P 64(R2), [V16.B16, V17.B16, V18.B16, V19.B16]
#define OFFSETS VMOVI $const_byteMax, V20.B16

// Without SDOT, a tile is one row. V20 has a word of A four times, V8 to V15 the 16-bit sums of a group, and V0 to V7 the 32-bit
// sums, two for each column.
#define WIDEN(op, i) V(op, 8+2*i, 16+i, 20); V(op|upper, 9+2*i, 16+i, 20)
#define PRODUCTS(op) NEXTWORD; WIDEN(op, 0); WIDEN(op, 1); WIDEN(op, 2); WIDEN(op, 3)
#define TERMS(op) VLD1R (R1), [V20.S4]; ADD $64, R1; PRODUCTS(op)
#define GATHER Y1(sadalp, 0, 8); Y1(sadalp, 2, 10); Y1(sadalp, 4, 12); Y1(sadalp, 6, 14)
#define PAIRS V(addp, 0, 0, 1); V(addp, 1, 2, 3); V(addp, 2, 4, 5); V(addp, 3, 6, 7)

#define START ZERO(0); ZERO(2); ZERO(4); ZERO(6)
#define CLEAR START; OFFSETS
#define COLUMN PRODUCTS(smull); PRODUCTS(smlal); PRODUCTS(smlal); PRODUCTS(smlal); GATHER
#define KEEP PAIRS; Y1(neg, 24, 0); Y1(neg, 26, 2)
#define GROUP TERMS(smull); TERMS(smlal); TERMS(smlal); TERMS(smlal); GATHER
#define FINISH PAIRS; Y(iadd, 0, 0, 24); Y(iadd, 2, 2, 26); ROW(0)

// func multiplyPlain(t *byteTiles)
TEXT ·multiplyPlain(SB), NOSPLIT, $0-8
	TILES

#undef START
#undef CLEAR
#undef COLUMN
#undef KEEP
#undef GROUP
#undef FINISH

// With SDOT, a tile has four rows. V20 has a word of each, and V0 to V15 have the sums.
#define DOTS(i) SDOT(4*i, 16, 20, i); SDOT(4*i+1, 17, 20, i); SDOT(4*i+2, 18, 20, i); SDOT(4*i+3, 19, 20, i)
#define ROWS FMOVQ.P 64(R1), F20; NEXTWORD; DOTS(0); DOTS(1); DOTS(2); DOTS(3)

#define CLEAR ZERO(0); ZERO(2); OFFSETS
#define COLUMN NEXTWORD; DOTS(0); NEXTWORD; DOTS(0); NEXTWORD; DOTS(0); NEXTWORD; DOTS(0)
#define KEEP Y1(neg, 24, 0); Y1(neg, 26, 2)
#define START COPY4(0, 24); COPY4(4, 24); COPY4(8, 24); COPY4(12, 24)
#define GROUP ROWS; ROWS; ROWS; ROWS
#define FINISH ROW(0); ROW(4); ROW(8); ROW(12)

// func multiplyDot(t *byteTiles)
TEXT ·multiplyDot(SB), NOSPLIT, $0-8
	TILES
