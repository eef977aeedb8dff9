#include "go_asm.h"
#include "textflag.h"

// The frame has the first bucket of each key, and then its segment. Meanwhile rows has its tag.
#define SEGMENTS (8*const_guessBlock)

// func guessVector(x *index, rows *uint32, keys *shard.Key, n int)
TEXT ·guessVector(SB), 0, $1024-32
	MOVQ x+0(FP), R8
	MOVQ rows+8(FP), DI
	MOVQ keys+16(FP), SI
	MOVQ n+24(FP), R9
	MOVQ $0x9e3779b97f4a7c15, R10
	MOVQ $0xbf58476d1ce4e5b9, R11
	MOVQ SP, R12
	XORL CX, CX

home:
	MOVQ       (SI)(CX*8), AX
	MOVQ       AX, BX
	SHRQ       $32, BX
	XORQ       BX, AX
	IMULQ      R10, AX
	MOVQ       AX, BX
	SHRQ       $29, BX
	XORQ       BX, AX
	IMULQ      R11, AX                      // spread
	MOVQ       AX, BX
	SHRQ       $(64-const_segmentBits), BX
	IMULQ      $segment__size, BX
	ADDQ       R8, BX
	SHRQ       $(32-const_segmentBits), AX
	MOVL       AX, AX                       // the tag
	MOVL       AX, (DI)(CX*4)
	IMULQ      (segment_buckets+8)(BX), AX
	SHRQ       $32, AX
	SHLQ       $6, AX
	ADDQ       segment_buckets(BX), AX
	PREFETCHT0 (AX)
	MOVQ       AX, (R12)(CX*8)
	MOVQ       BX, SEGMENTS(R12)(CX*8)
	INCQ       CX
	CMPQ       CX, R9
	JLT        home
	XORL       CX, CX

key:
	MOVQ         (R12)(CX*8), AX
	VPBROADCASTD (DI)(CX*4), Y0
	XORL         DX, DX
	TESTQ        AX, AX
	JZ           found // the segment is empty

	// Without a match, the last slot is taken. If that is empty too, there is no row.
bucket:
	VPCMPEQD  (AX), Y0, Y1
	VMOVMSKPS Y1, BX
	MOVL      BX, DX
	ORL       $(1<<(const_bucketSlots-1)), DX
	BSFL      DX, DX
	MOVL      bucket_rows(AX)(DX*4), DX
	CMPL      DX, $1
	ADCL      $0, BX
	JZ        full

found:
	DECL DX
	MOVL DX, (DI)(CX*4)
	INCQ CX
	CMPQ CX, R9
	JLT  key
	VZEROUPPER
	RET

full:
	MOVQ    SEGMENTS(R12)(CX*8), BX
	MOVQ    (segment_buckets+8)(BX), DX
	SHLQ    $6, DX
	ADDQ    segment_buckets(BX), DX
	ADDQ    $const_bucketBytes, AX
	CMPQ    AX, DX
	CMOVQEQ segment_buckets(BX), AX
	JMP     bucket
