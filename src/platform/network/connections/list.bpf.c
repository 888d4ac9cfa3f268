/* SPDX-License-Identifier: MIT OR GPL-2.0-only */
/*
 * Lists the established TCP connections of clustered addresses, with the numbers that the other end expects. What the
 * kernel calls these fields is looked up when the program is loaded. src/platform/network/connections/listing.ts reads the list.
 */
#include <linux/bpf.h>
#include <linux/types.h>
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#define AF_INET 2
#define AF_INET6 10
#define TCP_ESTABLISHED 1
#define ADDRESSES_MAX 1024

#define FOUND_BY_NAME __attribute__((preserve_access_index))

struct in6_addr {
	__u8 bytes[16];
};

struct seq_file;

struct bpf_iter_meta {
	struct seq_file *seq;
} FOUND_BY_NAME;

struct sock_common {
	__be32 skc_daddr;
	__be32 skc_rcv_saddr;
	__be16 skc_dport;
	__u16 skc_num;
	unsigned short skc_family;
	volatile unsigned char skc_state;
	struct in6_addr skc_v6_daddr;
	struct in6_addr skc_v6_rcv_saddr;
} FOUND_BY_NAME;

struct bpf_iter__tcp {
	struct bpf_iter_meta *meta;
	struct sock_common *sk_common;
} FOUND_BY_NAME;

struct tcp_sock {
	__u32 rcv_nxt;
	__u32 snd_nxt;
} FOUND_BY_NAME;

/* IPv4 addresses as ::ffff:a.b.c.d. */
struct connection {
	__u8 local[16];
	__u8 remote[16];
	__u16 local_port;
	__u16 remote_port;
	__u32 next;
	__u32 expected;
};

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, ADDRESSES_MAX);
	__type(key, struct in6_addr);
	__type(value, __u32);
} clustered SEC(".maps");

static __always_inline void mapped(__u8 *to, __be32 address)
{
	__builtin_memset(to, 0, 10);
	to[10] = to[11] = 0xff;
	__builtin_memcpy(to + 12, &address, 4);
}

SEC("iter/tcp")
int list(struct bpf_iter__tcp *context)
{
	struct sock_common *common = context->sk_common;
	struct connection found = {};
	struct tcp_sock *tcp;

	if (!common || common->skc_state != TCP_ESTABLISHED)
		return 0;
	if (common->skc_family == AF_INET) {
		mapped(found.local, common->skc_rcv_saddr);
		mapped(found.remote, common->skc_daddr);
	} else if (common->skc_family == AF_INET6) {
		struct in6_addr local = common->skc_v6_rcv_saddr, remote = common->skc_v6_daddr;

		__builtin_memcpy(found.local, &local, 16);
		__builtin_memcpy(found.remote, &remote, 16);
	} else {
		return 0;
	}
	if (!bpf_map_lookup_elem(&clustered, found.local))
		return 0;
	tcp = bpf_skc_to_tcp_sock(common);
	if (!tcp)
		return 0;
	found.local_port = common->skc_num;
	found.remote_port = bpf_ntohs(common->skc_dport);
	found.next = tcp->snd_nxt;
	found.expected = tcp->rcv_nxt;
	bpf_seq_write(context->meta->seq, &found, sizeof(found));
	return 0;
}

char LICENSE[] SEC("license") = "Dual MIT/GPL";
