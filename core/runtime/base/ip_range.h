/* IP addresses and CIDR ranges. An address has 16 bytes; IPv4 has the form ::ffff:a.b.c.d. */
#ifndef BASE_IP_RANGE_H
#define BASE_IP_RANGE_H

#include "base/compiler.h"
#include "base/slice.h"

#define IP_TEXT_BYTES 46

struct ip_range {
	uint8_t ip[16];
	uint32_t prefix_bits; /* of the 16 bytes; 128 for a single address */
};

/* Parses "10.0.0.7", "10.0.0.0/8" or the same in IPv6. Returns false for any other text. */
NODISCARD bool ip_range_parse(struct mosaic_slice text, struct ip_range *out);
bool ip_range_contains(const struct ip_range *range, const uint8_t ip[16]);

/* Converts an address of 4 or 16 bytes to the 16-byte form. */
void ip_widen(const uint8_t *ip, uint32_t len, uint8_t out[16]);
bool ip_is_loopback(const uint8_t ip[16]);
/* Writes the usual text form to `out` and returns `out`. */
const char *ip_format(const uint8_t ip[16], char out[IP_TEXT_BYTES]);

#endif
