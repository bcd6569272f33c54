#include "address/interface.h"
#include <arpa/inet.h>
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define LABEL_SUFFIX ":mq" /* distinguishes the held address from those of other programs */

/* ---- netlink ---- */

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

/* Sends a request that has NLM_F_DUMP, and visits each result. Returns 0 or an errno value. */
static int dump(int protocol, const struct nlmsghdr *request,
		void (*visit)(void *ctx, struct nlmsghdr *m), void *ctx)
{
	struct nlmsghdr parts[512];
	int fd = open_netlink(protocol);
	if (fd < 0)
		return errno;
	int os = send(fd, request, request->nlmsg_len, 0) < 0 ? errno : EINPROGRESS;
	while (os == EINPROGRESS) {
		ssize_t left = recv(fd, parts, sizeof(parts), 0);
		if (left <= 0)
			os = left < 0 ? errno : EIO;
		for (struct nlmsghdr *m = parts; NLMSG_OK(m, left); m = NLMSG_NEXT(m, left))
			if (m->nlmsg_type == NLMSG_DONE || m->nlmsg_type == NLMSG_ERROR)
				os = -*(const int *)NLMSG_DATA(m);
			else
				visit(ctx, m);
	}
	close(fd);
	return os;
}

/* ---- finding the interface ---- */

/* An address of this machine. Its label is any text, so only the index identifies the interface. */
struct local_address {
	uint32_t ip; /* in host byte order */
	unsigned index, prefix_len;
	char label[IF_NAMESIZE];
};

struct interface_search {
	uint32_t ip;
	unsigned best_index, best_score;
	struct local_address owner; /* another program's use of `ip`, unless its index is 0 */
};

/* Returns 0 if the interface does not exist. */
static unsigned flags_of(unsigned index)
{
	struct ifreq request = { 0 };
	int fd = open_netlink(NETLINK_ROUTE);
	if (fd < 0)
		return 0;
	bool is_known = if_indextoname(index, request.ifr_name) &&
			ioctl(fd, SIOCGIFFLAGS, &request) == 0;
	close(fd);
	return is_known ? (unsigned short)request.ifr_flags : 0;
}

static struct local_address parse_address(struct nlmsghdr *m)
{
	struct ifaddrmsg *header = NLMSG_DATA(m);
	struct local_address a = { .index = header->ifa_index,
				   .prefix_len = header->ifa_prefixlen };
	int left = (int)IFA_PAYLOAD(m);
	for (struct rtattr *at = IFA_RTA(header); RTA_OK(at, left); at = RTA_NEXT(at, left))
		if (at->rta_type == IFA_LOCAL)
			a.ip = ntohl(*(const uint32_t *)RTA_DATA(at));
		else if (at->rta_type == IFA_LABEL)
			snprintf(a.label, sizeof(a.label), "%s", (const char *)RTA_DATA(at));
	return a;
}

static bool is_held(const struct local_address *a)
{
	const char *suffix = strrchr(a->label, ':');
	return suffix && strcmp(suffix, LABEL_SUFFIX) == 0 && a->prefix_len == 32;
}

/* A subnet's first and last addresses belong to no host. */
static bool is_in_subnet(const struct local_address *a, uint32_t ip)
{
	uint32_t host_mask = (uint32_t)(UINT64_C(0xffffffff) >> a->prefix_len);
	uint32_t host = ip & host_mask;
	return (a->ip | host_mask) == (ip | host_mask) && host != 0 && host != host_mask;
}

/* Prefers a working link, then an interface that is up, and then the longest prefix. */
static void consider_address(void *search, struct nlmsghdr *m)
{
	struct interface_search *s = search;
	const struct local_address a = parse_address(m);
	if (a.ip == s->ip && !is_held(&a))
		s->owner = a;
	unsigned flags = is_in_subnet(&a, s->ip) ? flags_of(a.index) : 0;
	unsigned score = (flags & IFF_RUNNING ? 128 : 0) + (flags & IFF_UP ? 64 : 0) + a.prefix_len;
	if ((flags & (IFF_BROADCAST | IFF_NOARP)) == IFF_BROADCAST &&
	    (s->best_index == 0 || score > s->best_score)) {
		s->best_index = a.index;
		s->best_score = score;
	}
}

int interface_find(struct interface *i, struct mosaic_error *err)
{
	const struct {
		struct nlmsghdr header;
		struct ifaddrmsg addresses;
	} request = { { .nlmsg_len = sizeof(request), .nlmsg_type = RTM_GETADDR,
			.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP }, { .ifa_family = AF_INET } };
	struct interface_search s = { .ip = ntohl(i->ip.s_addr) };
	char text[INET_ADDRSTRLEN];
	int os = dump(NETLINK_ROUTE, &request.header, consider_address, &s);
	if (os != 0)
		return err_set_os(err, MOSAIC_E_IO, os, "cannot list the network interfaces");
	inet_ntop(AF_INET, &i->ip, text, sizeof(text));
	i->index = s.best_index;
	if (!if_indextoname(i->index, i->name))
		return err_set(err, MOSAIC_E_NOTFOUND,
			       "%s is not a host address in the subnet of any Ethernet interface "
			       "of this machine; choose an unused address in the replicas' subnet",
			       text);
	if (s.owner.index != 0)
		return err_set(err, MOSAIC_E_DENIED,
			       "%s is already in use on this machine's interface %s; remove it "
			       "there, or choose an unused address", text, s.owner.label);
	return interface_check_link(i, err);
}

/* IFF_RUNNING is the operational state UP, or UNKNOWN from a driver that reports none. */
int interface_check_link(const struct interface *i, struct mosaic_error *err)
{
	if (flags_of(i->index) & IFF_RUNNING)
		return 0;
	return err_set(err, MOSAIC_E_AGAIN,
		       "the interface %s is down or has no carrier; restore its link", i->name);
}

/* ---- changing it ---- */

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

static void reset_if_at(void *address, struct nlmsghdr *m)
{
	const struct in_addr ip = *(const struct in_addr *)address;
	const struct inet_diag_msg *found = NLMSG_DATA(m);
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
	const struct socket_request all = socket_request(family, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP);
	(void)dump(NETLINK_SOCK_DIAG, &all.header, reset_if_at, &ip);
}

void interface_reset_connections(const struct interface *i)
{
	reset_family(i->ip, AF_INET);
	reset_family(i->ip, AF_INET6);
}
