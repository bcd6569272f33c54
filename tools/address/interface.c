#include "address/interface.h"
#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LABEL_SUFFIX ":mq" /* distinguishes the held address from those of other programs */

/* ---- finding the interface ---- */

static uint32_t number_of(const struct sockaddr *address)
{
	struct sockaddr_in v4;
	memcpy(&v4, address, sizeof(v4));
	return ntohl(v4.sin_addr.s_addr);
}

static bool is_held(const struct ifaddrs *a)
{
	const char *suffix = strrchr(a->ifa_name, ':');
	return suffix && strcmp(suffix, LABEL_SUFFIX) == 0 &&
	       number_of(a->ifa_netmask) == UINT32_MAX;
}

/* A subnet's first and last addresses belong to no host. */
static bool can_carry(const struct ifaddrs *a, uint32_t ip)
{
	uint32_t mask = number_of(a->ifa_netmask), host = ip & ~mask;
	return (a->ifa_flags & (IFF_BROADCAST | IFF_NOARP)) == IFF_BROADCAST &&
	       (number_of(a->ifa_addr) & mask) == (ip & mask) && host != 0 && host != ~mask;
}

int interface_find(struct interface *i, struct mosaic_error *err)
{
	struct ifaddrs *all = NULL;
	const struct ifaddrs *best = NULL, *owner = NULL;
	uint32_t ip = ntohl(i->ip.s_addr);
	char text[INET_ADDRSTRLEN];
	int rc = 0;
	if (getifaddrs(&all) != 0)
		return err_set_os(err, MOSAIC_E_IO, errno, "cannot list the network interfaces");
	for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
		if (!a->ifa_addr || a->ifa_addr->sa_family != AF_INET || is_held(a))
			continue;
		if (number_of(a->ifa_addr) == ip)
			owner = a;
		if (can_carry(a, ip) &&
		    (!best || number_of(a->ifa_netmask) > number_of(best->ifa_netmask)))
			best = a;
	}
	inet_ntop(AF_INET, &i->ip, text, sizeof(text));
	i->index = best ? if_nametoindex(best->ifa_name) : 0;
	if (!if_indextoname(i->index, i->name))
		rc = err_set(err, MOSAIC_E_NOTFOUND,
			     "%s is not a host address in the subnet of any Ethernet interface of "
			     "this machine; choose an unused address in the replicas' subnet",
			     text);
	else if (owner)
		rc = err_set(err, MOSAIC_E_DENIED,
			     "%s is already in use on this machine's interface %s; remove it "
			     "there, or choose an unused address", text, owner->ifa_name);
	freeifaddrs(all);
	return rc;
}

/* ---- changing it ---- */

static int open_netlink(int protocol)
{
	return socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol);
}

/* Sends a request that has NLM_F_ACK. Returns 0 or an errno value. */
static int call_kernel(int protocol, const struct nlmsghdr *request)
{
	struct {
		struct nlmsghdr header;
		struct nlmsgerr result;
	} response = { 0 };
	int fd = open_netlink(protocol);
	if (fd < 0)
		return errno;
	bool has_failed = send(fd, request, request->nlmsg_len, 0) < 0 ||
			  recv(fd, &response, sizeof(response), 0) < 0;
	int os = has_failed ? errno : -response.result.error;
	close(fd);
	return os;
}

/* With the prefix length 32, the address is never the source of a connection to another host. */
static int change_address(const struct interface *i, uint16_t type, uint16_t flags)
{
	struct {
		struct nlmsghdr header;
		struct ifaddrmsg address;
		struct rtattr ip_attribute;
		struct in_addr ip;
		struct rtattr label_attribute;
		char label[IF_NAMESIZE];
		struct rtattr lifetime_attribute;
		struct ifa_cacheinfo lifetime;
	} request = {
		.header = { .nlmsg_len = sizeof(request), .nlmsg_type = type,
			    .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | flags },
		.address = { .ifa_family = AF_INET, .ifa_prefixlen = 32, .ifa_index = i->index },
		.ip_attribute = { RTA_LENGTH(sizeof(request.ip)), IFA_LOCAL },
		.ip = i->ip,
		.label_attribute = { RTA_LENGTH(sizeof(request.label)), IFA_LABEL },
		.lifetime_attribute = { RTA_LENGTH(sizeof(request.lifetime)), IFA_CACHEINFO },
		.lifetime = { .ifa_prefered = INTERFACE_LIFETIME_S,
			      .ifa_valid = INTERFACE_LIFETIME_S },
	};
	snprintf(request.label, sizeof(request.label), "%.12s" LABEL_SUFFIX, i->name);
	return call_kernel(NETLINK_ROUTE, &request.header);
}

int interface_add_address(const struct interface *i, struct mosaic_error *err)
{
	int os = change_address(i, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE);
	return os == 0 ? 0
		       : err_set_os(err, MOSAIC_E_IO, os,
				    "cannot add the address to the interface %s", i->name);
}

void interface_remove_address(const struct interface *i)
{
	(void)change_address(i, RTM_DELADDR, 0); /* otherwise it expires */
}

/* ---- resetting connections ---- */

struct socket_request {
	struct nlmsghdr header;
	struct inet_diag_req_v2 sockets;
};

static struct socket_request socket_request(uint8_t family, uint16_t type, uint16_t flags)
{
	return (struct socket_request){
		.header = { .nlmsg_len = sizeof(struct socket_request), .nlmsg_type = type,
			    .nlmsg_flags = NLM_F_REQUEST | flags },
		.sockets = { .sdiag_family = family, .sdiag_protocol = IPPROTO_TCP,
			     .idiag_states = 1u << TCP_ESTABLISHED },
	};
}

static void reset_if_at(struct in_addr ip, const struct inet_diag_msg *found)
{
	const uint32_t v4[4] = { ip.s_addr }, mapped[4] = { 0, 0, htonl(0xffff), ip.s_addr };
	struct socket_request request =
		socket_request(found->idiag_family, SOCK_DESTROY, NLM_F_ACK);
	request.sockets.id = found->id;
	if (memcmp(found->id.idiag_src, found->idiag_family == AF_INET ? v4 : mapped,
		   sizeof(v4)) == 0)
		(void)call_kernel(NETLINK_SOCK_DIAG, &request.header);
}

static void reset_family(struct in_addr ip, uint8_t family)
{
	const struct socket_request dump = socket_request(family, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP);
	struct nlmsghdr parts[512];
	int fd = open_netlink(NETLINK_SOCK_DIAG);
	if (fd < 0)
		return;
	bool has_more = send(fd, &dump, sizeof(dump), 0) > 0;
	for (ssize_t left; has_more && (left = recv(fd, parts, sizeof(parts), 0)) > 0;)
		for (struct nlmsghdr *m = parts; NLMSG_OK(m, left); m = NLMSG_NEXT(m, left)) {
			has_more = m->nlmsg_type == SOCK_DIAG_BY_FAMILY;
			if (has_more)
				reset_if_at(ip, NLMSG_DATA(m));
		}
	close(fd);
}

void interface_reset_connections(const struct interface *i)
{
	reset_family(i->ip, AF_INET);
	reset_family(i->ip, AF_INET6);
}
