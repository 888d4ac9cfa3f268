// SPDX-License-Identifier: MIT OR GPL-2.0-only
/* The least that a program can do to share clients: it takes those whose port has a hash from FIRST to LAST. */
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <asm/byteorder.h>

#define PORT_AT (14 + 20)
/* 2^32 divided by the golden ratio. */
#define MULTIPLIER 2654435761u

__attribute__((section("xdp")))
int take_share(struct xdp_md *context)
{
	struct ethhdr *frame = (void *)(long)context->data;
	__u16 *port = (void *)frame + PORT_AT;
	__u8 hash;

	if ((void *)(port + 1) > (void *)(long)context->data_end || frame->h_proto != __constant_htons(ETH_P_IP))
		return XDP_PASS;
	hash = (*port * MULTIPLIER) >> 24;
	return hash >= FIRST && hash <= LAST ? XDP_PASS : XDP_DROP;
}
