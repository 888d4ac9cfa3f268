"""What NTLM keeps of a password (MS-NLMP 3.3.1). hashlib lacks MD4 with OpenSSL 3, so this follows RFC 1320."""

import struct

_MASK = 0xFFFFFFFF
# For each round: its function, its constant, the order of the words, and the rotations.
_ROUNDS = (
    (lambda x, y, z: x & y | ~x & z, 0, range(16), (3, 7, 11, 19)),
    (lambda x, y, z: x & y | x & z | y & z, 0x5A827999, [n // 4 + n % 4 * 4 for n in range(16)], (3, 5, 9, 13)),
    (lambda x, y, z: x ^ y ^ z, 0x6ED9EBA1, (0, 8, 4, 12, 2, 10, 6, 14, 1, 9, 5, 13, 3, 11, 7, 15), (3, 9, 11, 15)),
)


def nt_hash(password):
    """As 32 hexadecimal digits."""
    data = password.encode("utf-16-le")
    data += b"\x80" + bytes((55 - len(data)) % 64) + struct.pack("<Q", len(data) * 8)
    state = (0x67452301, 0xEFCDAB89, 0x98BADCFE, 0x10325476)
    for words in struct.iter_unpack("<16I", data):
        a, b, c, d = state
        for mix, constant, order, rotations in _ROUNDS:
            for word, rotation in zip(order, rotations * 4):
                total = (a + mix(b, c, d) + words[word] + constant) & _MASK
                a, b, c, d = d, (total << rotation | total >> 32 - rotation) & _MASK, b, c
        state = [(before + after) & _MASK for before, after in zip(state, (a, b, c, d))]
    return struct.pack("<4I", *state).hex()
