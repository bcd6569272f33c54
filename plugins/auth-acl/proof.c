/* Verifies signatures and passwords. A signature is the padded Base64 of an HMAC-SHA1. */
#include "user.h"
#include <nettle/base64.h>
#include <nettle/memops.h>

#define SIGNATURE_LEN BASE64_ENCODE_RAW_LENGTH(SHA1_DIGEST_SIZE)

static void sign(const struct hmac_sha1_ctx *key, const struct mosaic_slice *pieces, uint32_t n,
		 char signature[SIGNATURE_LEN])
{
	struct hmac_sha1_ctx state = *key;
	uint8_t digest[SHA1_DIGEST_SIZE];
	for (uint32_t i = 0; i < n; i++)
		if (pieces[i].len > 0)
			hmac_sha1_update(&state, pieces[i].len, pieces[i].ptr);
	hmac_sha1_digest(&state, sizeof(digest), digest);
	base64_encode_raw(signature, sizeof(digest), digest);
}

void acl_sign(const struct acl_user *user, struct mosaic_signing *signing)
{
	sign(&user->key, signing->pieces, signing->n_pieces, signing->signature);
	signing->signature[SIGNATURE_LEN] = '\0';
}

static bool has_right_signature(const struct hmac_sha1_ctx *key, const struct mosaic_login *login)
{
	char expected[SIGNATURE_LEN];
	if (login->proof.len != SIGNATURE_LEN)
		return false;
	sign(key, login->pieces, login->n_pieces, expected);
	return memeql_sec(expected, login->proof.ptr, SIGNATURE_LEN);
}

/* Compares digests, so that the time reveals neither the secret's bytes nor its exact length. */
static bool has_right_password(const struct hmac_sha1_ctx *key, struct mosaic_slice secret,
			       const struct mosaic_login *login)
{
	char expected[SIGNATURE_LEN], given[SIGNATURE_LEN];
	sign(key, &secret, 1, expected);
	sign(key, &login->proof, 1, given);
	return memeql_sec(expected, given, SIGNATURE_LEN);
}

uint32_t acl_verify(const struct acl_user *user, const struct mosaic_login *login)
{
	/* An unknown user costs the same hashing, so that timing does not reveal user names. */
	static const struct hmac_sha1_ctx no_key;
	const char *secret = user ? user->secret : NULL;
	const struct hmac_sha1_ctx *key = secret ? &user->key : &no_key;
	bool is_proven = login->method == MOSAIC_LOGIN_CERTIFICATE;
	if (login->method == MOSAIC_LOGIN_SIGNATURE)
		is_proven = has_right_signature(key, login) && secret;
	else if (login->method == MOSAIC_LOGIN_PASSWORD)
		is_proven = has_right_password(key, acl_slice(secret), login) && secret;
	if (!user)
		return MOSAIC_VERDICT_UNKNOWN_USER;
	if (!is_proven)
		return MOSAIC_VERDICT_WRONG_PROOF;
	return user->is_disabled ? MOSAIC_VERDICT_DISABLED_USER : MOSAIC_VERDICT_ALLOWED;
}
