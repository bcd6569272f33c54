/* An instance of auth-acl on a fake host, for its tests and fuzz targets. */
#ifndef TEST_PLUGINS_ACL_H
#define TEST_PLUGINS_ACL_H

#include "../../plugins/auth-acl/auth_acl.h"
#include "base/err.h"
#include "base/slice.h"
#include "support/fake_host.h"

extern const struct mosaic_plugin mosaic_plugin_auth_acl;

struct acl_rig {
	struct fake_host host;
	struct acl_options options;
	const struct mosaic_auth_ops *ops;
	struct mosaic_auth *auth;
	struct mosaic_error error;
	struct buf output; /* of the last manage() */
};

/* Returns the result of create(). Call acl_rig_close() in any case. */
static inline int32_t acl_rig_open(struct acl_rig *r, struct acl_options options)
{
	*r = (struct acl_rig){ .options = options, .ops = mosaic_plugin_auth_acl.ops,
			       .error = ERR_INIT };
	fake_host_init(&r->host);
	return r->ops->create(&r->host.host, &r->options, &r->auth, &r->error);
}

static inline void acl_rig_close(struct acl_rig *r)
{
	if (r->auth)
		r->ops->destroy(r->auth);
	r->auth = NULL;
	buf_free(&r->output);
	fake_host_fini(&r->host);
}

static inline void acl_rig_write(struct mosaic_management *m, const void *bytes, size_t len)
{
	buf_append(m->data, bytes, len);
}

static inline int32_t acl_rig_manage(struct acl_rig *r, struct mosaic_management m)
{
	m.struct_size = sizeof(m);
	m.write = acl_rig_write;
	m.data = &r->output;
	buf_clear(&r->output);
	r->error = (struct mosaic_error)ERR_INIT;
	return r->ops->manage(r->auth, &m, &r->error);
}

#endif
