#include "textflag.h"

DATA slimNaN<>(SB)/4, $0x7fc00000
GLOBL slimNaN<>(SB), RODATA|NOPTR, $4

// The numbers from 0 to 7, a byte each.
DATA slimColumns<>(SB)/8, $0x0706050403020100
GLOBL slimColumns<>(SB), RODATA|NOPTR, $8

// EACH applies a step to the rows of a tile, each with its number and its sums.
#define EACH(step) step(0, Y0); step(1, Y1); step(2, Y2); step(3, Y3); step(4, Y4); step(5, Y5); step(6, Y6); step(7, Y7)
#define CLEAR(i, y) VXORPS y, y, y
#define LOAD(i, y) CMPQ m+0(FP), $i; JLE start; VMOVUPS (AX), y; ADDQ BX, AX
#define TERM(at, y) VBROADCASTSS at, Y9; VFMADD231PS Y8, Y9, y
#define STORE(i, y) \
	CMPQ      m+0(FP), $i     \
	JLE       done            \
	VCMPPS    $3, y, y, Y9    \
	VBLENDVPS Y9, Y15, y, y   \
	VBLENDVPS Y14, (AX), y, y \
	VMOVUPS   y, (AX)         \
	ADDQ      BX, AX

// ROW sets r to the distance of a row of A from the tile's first one, given that of the row before. Missing rows repeat the last.
#define ROW(i, before, r) LEAQ (before)(R8*1), r; CMPQ m+0(FP), $i; CMOVQLE before, r

// func tilesSlim(m, k int, a *float32, row, col int, b *float32, ldb int, c *float32, ldc, kept int, load bool)
//
// m, a and c are advanced from tile to tile.
TEXT ·tilesSlim(SB), NOSPLIT, $0-81
	VBROADCASTSS slimNaN<>(SB), Y15
	MOVQ         kept+72(FP), AX
	VMOVD        AX, X14
	VPBROADCASTD X14, Y14
	VPMOVZXBD    slimColumns<>(SB), Y0
	VPCMPGTD     Y0, Y14, Y14

tile:
	EACH(CLEAR)
	CMPB load+80(FP), $0
	JEQ  start
	MOVQ c+56(FP), AX
	MOVQ ldc+64(FP), BX
	SHLQ $2, BX
	EACH(LOAD)

start:
	MOVQ row+24(FP), R8
	SHLQ $2, R8
	XORL AX, AX
	ROW(1, AX, R9)
	ROW(2, R9, R10)
	ROW(3, R10, R11)
	ROW(4, R11, R12)
	ROW(5, R12, R13)
	ROW(6, R13, R14)
	ROW(7, R14, DI)
	MOVQ a+16(FP), SI
	LEAQ (SI)(R8*8), AX
	MOVQ AX, a+16(FP)
	MOVQ b+40(FP), DX
	MOVQ col+32(FP), AX
	MOVQ ldb+48(FP), BX
	MOVQ k+8(FP), CX

term:
	VMOVUPS (DX), Y8
	TERM((SI), Y0)
	TERM((SI)(R9*1), Y1)
	TERM((SI)(R10*1), Y2)
	TERM((SI)(R11*1), Y3)
	TERM((SI)(R12*1), Y4)
	TERM((SI)(R13*1), Y5)
	TERM((SI)(R14*1), Y6)
	TERM((SI)(DI*1), Y7)
	LEAQ    (SI)(AX*4), SI
	LEAQ    (DX)(BX*4), DX
	DECQ    CX
	JNZ     term

	MOVQ c+56(FP), AX
	MOVQ ldc+64(FP), BX
	SHLQ $2, BX
	EACH(STORE)
	MOVQ AX, c+56(FP)
	SUBQ $8, m+0(FP)
	JGT  tile

done:
	VZEROUPPER
	RET
