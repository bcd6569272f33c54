#include "base/own_address.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define INTERFACES_MOST 64

static bool reaches_others(const struct in6_addr *ip)
{
	return !IN6_IS_ADDR_LINKLOCAL(ip) && !IN6_IS_ADDR_LOOPBACK(ip);
}

static uint32_t of_interface(const struct ifaddrs *i, uint8_t ip[16])
{
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
	if (!i->ifa_addr || (i->ifa_flags & IFF_LOOPBACK) || !(i->ifa_flags & IFF_UP))
		return 0;
	if (i->ifa_addr->sa_family == AF_INET) {
		memcpy(&v4, i->ifa_addr, sizeof(v4));
		memcpy(ip, &v4.sin_addr, 4);
		return 4;
	}
	if (i->ifa_addr->sa_family != AF_INET6)
		return 0;
	memcpy(&v6, i->ifa_addr, sizeof(v6));
	memcpy(ip, &v6.sin6_addr, 16);
	return reaches_others(&v6.sin6_addr) ? 16 : 0;
}

static uint32_t of_interfaces(const struct ifaddrs *all, uint8_t ip[16])
{
	uint8_t found[16];
	uint32_t len = 0;
	for (const struct ifaddrs *i = all; i && len != 4; i = i->ifa_next) {
		uint32_t n = of_interface(i, found);
		if (n != 4 && (n == 0 || len != 0))
			continue;
		memcpy(ip, found, n);
		len = n;
	}
	return len;
}

/* ---- without netlink, which getifaddrs() needs and a service manager may forbid ---- */

static uint32_t ask_v4(uint8_t ip[16])
{
	struct ifreq all[INTERFACES_MOST];
	struct ifconf list = { .ifc_len = sizeof(all), .ifc_req = all };
	uint32_t len = 0;
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return 0;
	if (ioctl(fd, SIOCGIFCONF, &list) != 0)
		list.ifc_len = 0;
	for (size_t i = 0; i < (size_t)list.ifc_len / sizeof(all[0]) && len == 0; i++) {
		struct sockaddr_in v4;
		memcpy(&v4, &all[i].ifr_addr, sizeof(v4));
		struct ifreq flags = all[i];
		if (ioctl(fd, SIOCGIFFLAGS, &flags) != 0 || !(flags.ifr_flags & IFF_UP) ||
		    (flags.ifr_flags & IFF_LOOPBACK))
			continue;
		memcpy(ip, &v4.sin_addr, 4);
		len = 4;
	}
	close(fd);
	return len;
}

/* "20010db8000000000000000000000001 02 40 00 80 eth0": address, index, prefix, scope, flags. */
static uint32_t ask_v6(uint8_t ip[16])
{
	FILE *file = fopen("/proc/net/if_inet6", "re");
	char line[256], hex[33];
	unsigned scope;
	uint32_t len = 0;
	while (file && len == 0 && fgets(line, sizeof(line), file)) {
		if (sscanf(line, "%32s %*x %*x %x", hex, &scope) != 2 || scope != 0)
			continue;
		for (len = 0; len < 16; len++) {
			unsigned byte = 0;
			(void)sscanf(hex + 2 * (size_t)len, "%2x", &byte);
			ip[len] = (uint8_t)byte;
		}
	}
	if (file)
		fclose(file);
	return len;
}

uint32_t own_address(uint8_t ip[16])
{
	struct ifaddrs *all = NULL;
	if (getifaddrs(&all) != 0) {
		uint32_t len = ask_v4(ip);
		return len != 0 ? len : ask_v6(ip);
	}
	uint32_t len = of_interfaces(all, ip);
	freeifaddrs(all);
	return len;
}

/* Only own addresses can be bound; nothing is sent. */
bool is_own_address(const uint8_t *ip, uint32_t len)
{
	struct sockaddr_in v4 = { .sin_family = AF_INET };
	struct sockaddr_in6 v6 = { .sin6_family = AF_INET6 };
	bool is_v4 = len == sizeof(v4.sin_addr);
	if (!is_v4 && len != sizeof(v6.sin6_addr))
		return false;
	memcpy(is_v4 ? (void *)&v4.sin_addr : (void *)&v6.sin6_addr, ip, len);
	int fd = socket(is_v4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool is_own = fd >= 0 && bind(fd, is_v4 ? (void *)&v4 : (void *)&v6,
				      is_v4 ? sizeof(v4) : sizeof(v6)) == 0;
	if (fd >= 0)
		close(fd);
	return is_own;
}
