/* Decides which address a connection comes from, and whether the connection is local. */
#include "access/access_priv.h"

struct mosaic_client_ip client_ip_of(const struct mosaic_address *address)
{
	struct mosaic_client_ip ip;
	ip_widen(address->ip, address->ip_len, ip.bytes);
	return ip;
}

static bool is_trusted_proxy(const struct access *a, const struct mosaic_address *socket)
{
	struct mosaic_client_ip ip = client_ip_of(socket);
	for (uint32_t i = 0; i < a->config.n_proxies; i++)
		if (ip_range_contains(&a->config.proxies[i], ip.bytes))
			return true;
	return false;
}

void origin_read(const struct access *a, const struct mosaic_transport_ops *ops,
		 const struct mosaic_conn *conn, const struct mosaic_address *reported,
		 struct origin *out)
{
	struct mosaic_conn_info info = { .struct_size = sizeof(info) };
	bool has_info = conn && ops->conn_info;
	if (has_info)
		ops->conn_info(conn, &info);
	bool is_proxy = has_info && is_trusted_proxy(a, &info.socket);
	*out = (struct origin){ .flags = info.flags };
	out->address = has_info && !is_proxy ? info.socket : *reported;
	out->ip = client_ip_of(&out->address);
	/* Without conn_info(), the reported address may have come from a PROXY header. */
	out->is_local = has_info && !is_proxy && !(info.flags & MOSAIC_CONN_PROXIED) &&
			ip_is_loopback(out->ip.bytes);
	if (info.flags & MOSAIC_CONN_VERIFIED)
		memcpy(out->identity, info.identity, sizeof(out->identity) - 1);
}
