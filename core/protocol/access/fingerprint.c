/*
 * Detects that a user's secret has been replaced. The fingerprint of a secret is a hash of the auth
 * plugin's signature of a fixed text, so the core never sees the secret. With a plugin that cannot
 * sign, every fingerprint is 0 and no replacement is detected.
 */
#include "access/access_priv.h"

static uint64_t fingerprint_of(const struct access *a, const char *user)
{
	const struct mosaic_slice text = slice_str("fingerprint");
	struct mosaic_signing signing = { .struct_size = sizeof(signing),
					  .n_pieces = 1,
					  .pieces = &text,
					  .user = slice_str(user) };
	if (!a->config.ops->sign || a->config.ops->sign(a->config.auth, &signing) != 0)
		return 0;
	return hash_bytes(signing.signature,
			  strnlen(signing.signature, sizeof(signing.signature))) | 1;
}

void fingerprint_record(const struct access *a, struct login *login)
{
	uint64_t generation = access_generation(a);
	if (login->fingerprint_generation == generation && !login->is_secret_replaced)
		return;
	login->fingerprint = fingerprint_of(a, login->user);
	login->fingerprint_generation = generation;
	login->is_secret_replaced = false;
}

bool fingerprint_is_outdated(const struct access *a, struct login *login)
{
	uint64_t generation = access_generation(a);
	if (login->fingerprint_generation != generation)
		login->is_secret_replaced = login->fingerprint != 0 &&
					    fingerprint_of(a, login->user) != login->fingerprint;
	login->fingerprint_generation = generation;
	return login->is_secret_replaced && !login->is_by_certificate;
}

uint64_t access_ticket_fingerprint(const struct ticket *ticket)
{
	const struct login *login = ticket->login != 0 ? login_of(ticket) : NULL;
	return login && !login->is_by_certificate ? login->fingerprint : 0;
}
