#include "go_asm.h"
#include "textflag.h"

// Both kernels have one frame, TILES, and differ in the macros that it calls. DX has the call, AX a row of A, R8 to R11 the strips
// of B, DI a row of C, BX the row that is added, SI and R12 the scales of A and B, and R13 the number of the row.
//
// The offset of A adds byteMax times the sum of its column of B to every sum. So the sums begin with the negative of that, which is
// computed first, from a row of A that has nothing but the offset, and is kept at R15.

#define OFFSETS $(const_byteMax*0x01010101)

#define BEGIN \
	MOVQ t+0(FP), DX                \
	LEAQ 63(SP), R15                \
	ANDQ $-64, R15                  \
	MOVQ byteTiles_c(DX), DI        \
	MOVQ byteTiles_add(DX), BX      \
	MOVQ byteTiles_aScales(DX), SI  \
	MOVQ byteTiles_bScales(DX), R12 \
	XORL R13, R13

// REWIND goes to the first group of row R13.
#define REWIND \
	MOVQ  byteTiles_stripBytes(DX), CX \
	MOVQ  byteTiles_b(DX), R8          \
	LEAQ  (R8)(CX*1), R9               \
	LEAQ  (R9)(CX*1), R10              \
	LEAQ  (R10)(CX*1), R11             \
	MOVQ  R13, AX                      \
	SHRQ  $4, AX                       \
	IMULQ CX, AX                       \
	ADDQ  byteTiles_a(DX), AX          \
	MOVQ  R13, CX                      \
	ANDQ  $15, CX                      \
	LEAQ  (AX)(CX*4), AX               \
	MOVQ  byteTiles_groups(DX), CX

#define NEXTROW \
	MOVQ byteTiles_cRow(DX), CX   \
	LEAQ (DI)(CX*4), DI           \
	MOVQ byteTiles_addRow(DX), CX \
	LEAQ (BX)(CX*4), BX           \
	INCQ R13

// STRIPSn applies a macro to each of n strips: its place in a row of C, its pointer into B, and its sums.
#define STRIPS1(do) do(0, R8, S00, S01, S02, S03)
#define STRIPS2(do) STRIPS1(do); do(64, R9, S10, S11, S12, S13)
#define STRIPS3(do) STRIPS2(do); do(128, R10, S20, S21, S22, S23)
#define STRIPS4(do) STRIPS3(do); do(192, R11, S30, S31, S32, S33)

#define ADVANCE(at, b, p, q, r, s) ADDQ $256, b
#define FETCH(at, b, p, q, r, s) PREFETCHT0 at(DI)

#define TILES(n, each, column, tile, group, other) \
	CMPQ    byteTiles_strips(DX), $n \
	JNE     other                    \
	REWIND                           \
	each(CLEAR)                      \
column:                              \
	each(COLUMN)                     \
	each(ADVANCE)                    \
	DECQ    CX                       \
	JNZ     column                   \
	each(KEEP)                       \
tile:                                \
	REWIND                           \
	each(FETCH)                      \
	each(START)                      \
	PCALIGN $32                      \
group:                               \
	GROUP(each)                      \
	each(ADVANCE)                    \
	ADDQ    $256, AX                 \
	DECQ    CX                       \
	JNZ     group                    \
	FINISH(each)                     \
	CMPQ    R13, byteTiles_rows(DX)  \
	JLT     tile                     \
other:

#define ALLTILES \
	TILES(1, STRIPS1, column1, tile1, group1, other1) \
	TILES(2, STRIPS2, column2, tile2, group2, other2) \
	TILES(3, STRIPS3, column3, tile3, group3, other3) \
	TILES(4, STRIPS4, column4, tile4, group4, other4)

// AVX2 takes one row at a time, and a strip has two sums. Y8 to Y11 have the words of a group of A, and Y15 has ones.
#define S00 Y0
#define S01 Y1
#define S10 Y2
#define S11 Y3
#define S20 Y4
#define S21 Y5
#define S30 Y6
#define S31 Y7

// HALF adds a group of eight columns. Each of its 16-bit sums has eight terms.
#define HALF(at, b, sum) \
	VPMADDUBSW (at)(b), Y8, Y12      \
	VPMADDUBSW (at+64)(b), Y9, Y13   \
	VPADDW     Y13, Y12, Y12         \
	VPMADDUBSW (at+128)(b), Y10, Y13 \
	VPMADDUBSW (at+192)(b), Y11, Y14 \
	VPADDW     Y14, Y13, Y13         \
	VPADDW     Y13, Y12, Y12         \
	VPMADDWD   Y15, Y12, Y12         \
	VPADDD     Y12, sum, sum

#define CLEAR(at, b, p, q, r, s) VPXOR p, p, p; VPXOR q, q, q
#define COLUMN(at, b, p, q, r, s) HALF(0, b, p); HALF(32, b, q)
#define NEGATIVE(at, sum) VPXOR Y12, Y12, Y12; VPSUBD sum, Y12, sum; VMOVDQU sum, (at)(R15)
#define KEEP(at, b, p, q, r, s) NEGATIVE(at, p); NEGATIVE(at+32, q)
#define START(at, b, p, q, r, s) VMOVDQU at(R15), p; VMOVDQU (at+32)(R15), q

#define GROUP(each) \
	VBROADCASTSS (AX), Y8     \
	VBROADCASTSS 64(AX), Y9   \
	VBROADCASTSS 128(AX), Y10 \
	VBROADCASTSS 192(AX), Y11 \
	each(COLUMN)

// SCALE finishes a vector of C. The order of the operands of VMAXPS keeps a NaN.
#define SCALE(at, sum, scale, floor, spare) \
	VCVTDQ2PS   sum, sum                \
	VMULPS      (at)(R12), scale, spare \
	VFMADD213PS (at)(BX), spare, sum    \
	VMAXPS      sum, floor, sum         \
	VMOVUPS     sum, (at)(DI)

#define ROW(at, b, p, q, r, s) SCALE(at, p, Y8, Y9, Y12); SCALE(at+32, q, Y8, Y9, Y12)

#define FINISH(each) \
	VBROADCASTSS (SI)(R13*4), Y8         \
	VBROADCASTSS byteTiles_floor(DX), Y9 \
	each(ROW)                            \
	NEXTROW

// func multiplyPlain(t *byteTiles)
TEXT ·multiplyPlain(SB), NOSPLIT, $320-8
	BEGIN
	MOVL         OFFSETS, AX
	VMOVD        AX, X8
	VPBROADCASTD X8, Y8
	VMOVDQA      Y8, Y9
	VMOVDQA      Y8, Y10
	VMOVDQA      Y8, Y11
	VPCMPEQW     Y15, Y15, Y15
	VPSRLW       $15, Y15, Y15
	ALLTILES
	VZEROUPPER
	RET

#undef S00
#undef S01
#undef S10
#undef S11
#undef S20
#undef S21
#undef S30
#undef S31
#undef CLEAR
#undef COLUMN
#undef KEEP
#undef START
#undef GROUP
#undef FINISH

// VNNI takes four rows at a time, and a strip has a sum for each. Z16 to Z19 have a word of each row, and Z20 a word of a strip.
#define S00 Z0
#define S01 Z1
#define S02 Z2
#define S03 Z3
#define S10 Z4
#define S11 Z5
#define S12 Z6
#define S13 Z7
#define S20 Z8
#define S21 Z9
#define S22 Z10
#define S23 Z11
#define S30 Z12
#define S31 Z13
#define S32 Z14
#define S33 Z15

#define CLEAR(at, b, p, q, r, s) VPXORD p, p, p; VPXORD q, q, q; VPXORD r, r, r; VPXORD s, s, s
#define COLUMN(at, b, p, q, r, s) VPDPBUSD (b), Z16, p; VPDPBUSD 64(b), Z16, q; VPDPBUSD 128(b), Z16, r; VPDPBUSD 192(b), Z16, s

#define KEEP(at, b, p, q, r, s) \
	VPXORD    Z20, Z20, Z20 \
	VPSUBD    p, Z20, Z20   \
	VPSUBD    q, Z20, Z20   \
	VPSUBD    r, Z20, Z20   \
	VPSUBD    s, Z20, Z20   \
	VMOVDQU32 Z20, at(R15)

#define START(at, b, p, q, r, s) VMOVDQU32 at(R15), p; VMOVDQA32 p, q; VMOVDQA32 p, r; VMOVDQA32 p, s

#define DOTS(word, b, p, q, r, s) \
	VMOVDQU32 word(b), Z20 \
	VPDPBUSD  Z20, Z16, p  \
	VPDPBUSD  Z20, Z17, q  \
	VPDPBUSD  Z20, Z18, r  \
	VPDPBUSD  Z20, Z19, s

#define WORD0(at, b, p, q, r, s) DOTS(0, b, p, q, r, s)
#define WORD1(at, b, p, q, r, s) DOTS(64, b, p, q, r, s)
#define WORD2(at, b, p, q, r, s) DOTS(128, b, p, q, r, s)
#define WORD3(at, b, p, q, r, s) DOTS(192, b, p, q, r, s)

#define ROWS(word) \
	VPBROADCASTD (word)(AX), Z16   \
	VPBROADCASTD (word+4)(AX), Z17 \
	VPBROADCASTD (word+8)(AX), Z18 \
	VPBROADCASTD (word+12)(AX), Z19

#define GROUP(each) ROWS(0); each(WORD0); ROWS(64); each(WORD1); ROWS(128); each(WORD2); ROWS(192); each(WORD3)

#define ROW0(at, b, p, q, r, s) SCALE(at, p, Z16, Z21, Z20)
#define ROW1(at, b, p, q, r, s) SCALE(at, q, Z16, Z21, Z20)
#define ROW2(at, b, p, q, r, s) SCALE(at, r, Z16, Z21, Z20)
#define ROW3(at, b, p, q, r, s) SCALE(at, s, Z16, Z21, Z20)
#define ONEROW(each, row) VBROADCASTSS (SI)(R13*4), Z16; each(row); NEXTROW
#define FINISH(each) ONEROW(each, ROW0); ONEROW(each, ROW1); ONEROW(each, ROW2); ONEROW(each, ROW3)

// func multiplyDot(t *byteTiles)
TEXT ·multiplyDot(SB), NOSPLIT, $320-8
	BEGIN
	MOVL         OFFSETS, AX
	VPBROADCASTD AX, Z16
	VBROADCASTSS byteTiles_floor(DX), Z21
	ALLTILES
	VZEROUPPER
	RET
