#include "textflag.h"
#include "neon_arm64.h"

// sxtl and uxtl widen the lower signed or unsigned bytes to 16 bits, and smlal adds the products of the lower halves as 32 bits.
#define sxtl 0x0F08A400
#define uxtl 0x2F08A400
#define uxtl2 0x6F08A400
#define smlal 0x0E608000
#define smlal2 0x4E608000
#define smax 0x4EA06400
#define smaxv 0x4EB0A800

// DIMENSION adds 16 codes times a number of the query to V0 to V3.
#define DIMENSION(codes, q) \
	V(sxtl, q, q, 0);       \
	V(uxtl, 16, codes, 0);  \
	V(uxtl2, 17, codes, 0); \
	V(smlal, 0, 16, q);     \
	V(smlal2, 1, 16, q);    \
	V(smlal, 2, 17, q);     \
	V(smlal2, 3, 17, q)

// func dotCodesVector(dst *int32, codes *uint8, q *int8, quads, blocks int) int32
TEXT ·dotCodesVector(SB), NOSPLIT, $0-44
	MOVD dst+0(FP), R0
	MOVD codes+8(FP), R1
	MOVD blocks+32(FP), R4
	MOVD $0x80000000, R5
	VDUP R5, V18.S4        // the largest products so far

block:
	MOVD q+16(FP), R2
	MOVD quads+24(FP), R3
	ZERO(y0)
	ZERO(y1)

quad:
	VLD4.P  64(R1), [V4.B16, V5.B16, V6.B16, V7.B16]
	VLD4R.P 4(R2), [V20.B8, V21.B8, V22.B8, V23.B8]
	DIMENSION(4, 20)
	DIMENSION(5, 21)
	DIMENSION(6, 22)
	DIMENSION(7, 23)
	SUBS    $1, R3
	BNE     quad

	VST1.P [V0.S4, V1.S4, V2.S4, V3.S4], 64(R0)
	V(smax, 0, 0, 1)
	V(smax, 2, 2, 3)
	V(smax, 0, 0, 2)
	V(smax, 18, 18, 0)
	SUBS   $1, R4
	BNE    block

	V(smaxv, 18, 18, 0)
	VMOV V18.S[0], R5
	MOVW R5, ret+40(FP)
	RET
