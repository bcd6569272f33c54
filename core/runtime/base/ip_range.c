#include "base/ip_range.h"
#include "base/num.h"
#include <arpa/inet.h>

static const uint8_t ipv4_prefix[12] = { [10] = 0xFF, [11] = 0xFF };

static bool is_ipv4(const uint8_t ip[16])
{
	return memcmp(ip, ipv4_prefix, sizeof(ipv4_prefix)) == 0;
}

void ip_widen(const uint8_t *ip, uint32_t len, uint8_t out[16])
{
	if (len == 16) {
		memcpy(out, ip, 16);
		return;
	}
	memcpy(out, ipv4_prefix, sizeof(ipv4_prefix));
	memcpy(out + sizeof(ipv4_prefix), ip, 4);
}

bool ip_range_parse(struct mosaic_slice text, struct ip_range *out)
{
	char address[IP_TEXT_BYTES + sizeof("/128")] = "";
	uint8_t ip[16];
	if (text.len == 0 || text.len >= sizeof(address) || memchr(text.ptr, 0, text.len))
		return false;
	memcpy(address, text.ptr, text.len);
	char *slash = strchr(address, '/');
	if (slash)
		*slash = '\0';
	int32_t max_bits = inet_pton(AF_INET, address, ip) == 1 ? 32 : 128, bits = max_bits;
	if ((max_bits == 128 && inet_pton(AF_INET6, address, ip) != 1) ||
	    (slash && num_parse_i32(slice_str(slash + 1), &bits) != 0) ||
	    bits < 0 || bits > max_bits)
		return false;
	ip_widen(ip, (uint32_t)max_bits / 8, out->ip);
	out->prefix_bits = (uint32_t)(128 - max_bits + bits);
	return true;
}

bool ip_range_contains(const struct ip_range *range, const uint8_t ip[16])
{
	uint32_t n_bytes = range->prefix_bits / 8, n_bits = range->prefix_bits % 8;
	return memcmp(range->ip, ip, n_bytes) == 0 &&
	       (n_bits == 0 || (range->ip[n_bytes] ^ ip[n_bytes]) >> (8 - n_bits) == 0);
}

bool ip_is_loopback(const uint8_t ip[16])
{
	static const uint8_t ipv6_loopback[16] = { [15] = 1 };
	return is_ipv4(ip) ? ip[12] == 127 : memcmp(ip, ipv6_loopback, 16) == 0;
}

const char *ip_format(const uint8_t ip[16], char out[IP_TEXT_BYTES])
{
	return is_ipv4(ip) ? inet_ntop(AF_INET, ip + sizeof(ipv4_prefix), out, IP_TEXT_BYTES)
			   : inet_ntop(AF_INET6, ip, out, IP_TEXT_BYTES);
}
