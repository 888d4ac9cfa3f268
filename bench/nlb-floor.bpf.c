// SPDX-License-Identifier: MIT OR GPL-2.0-only
/* The least that a program can do to share clients: it takes those whose port ends in a byte from FIRST to LAST. */
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <asm/byteorder.h>

#define PORT_LOW_BYTE (14 + 20 + 1)

__attribute__((section("xdp")))
int take_share(struct xdp_md *context)
{
	struct ethhdr *frame = (void *)(long)context->data;
	__u8 *port = (__u8 *)frame + PORT_LOW_BYTE;

	if ((void *)(port + 1) > (void *)(long)context->data_end || frame->h_proto != __constant_htons(ETH_P_IP))
		return XDP_PASS;
	return *port >= FIRST && *port <= LAST ? XDP_PASS : XDP_DROP;
}
