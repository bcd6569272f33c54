/*
 * Reads and swaps the group record through the NameServers (wire/record_requests.h).
 *
 * Each NameServer has its own requests, so a silent NameServer delays nothing. A swap goes to all
 * NameServers at once. At most one of the copies can be done. If the list lacks the coordinator's
 * leader, one more copy goes to the address that a follower names. A swap has no result of its own:
 * its owner looks at the records that arrive afterwards. All [core].
 */
#ifndef FAILOVER_RECORD_CLIENT_H
#define FAILOVER_RECORD_CLIENT_H

#include "cluster/question.h"
#include "cluster/registrar.h"
#include "election/report.h"

struct record_client {
	const struct tables *tables;
	const struct registrar_config *config;
	/* Called for each record that a NameServer returns, unless that NameServer returned the
	 * same bytes before. The record may be outdated. May be NULL. */
	void (*received)(struct record_client *c, const struct group_record *record,
			 struct mosaic_slice text);
	/* Returns true, and fills *out, for a record of another group. The client then treats the
	 * read as refused. May be NULL. */
	bool (*is_foreign)(struct record_client *c, const struct group_record *record,
			   struct refusal *out);
	/* Called for the responses to urgent reads. May run inside record_client_read(). */
	void (*responded)(struct record_client *c);
	bool is_opening; /* its reads are the heartbeats of a master that is opening its store */
	bool address_fails; /* its requests report that the held group address does not work */
	struct dialer *kept; /* holds its connections while the broker reopens; may be NULL */

	struct dialer dialer; /* private from here */
	struct record_server *servers;
	const char *const *addresses; /* of `servers`: config->namesrv, which a reload replaces */
	uint32_t n_servers;
	struct mosaic_timer update;
	bool is_urgent;
	struct buf swap_body;
	size_t expected_bytes;
	struct record_stamp swap_base;
	uint64_t swap_ns;
	char leader[GROUP_RECORD_ADDRESS_BYTES]; /* to which this swap was redirected, or empty */
	char problem[REFUSAL_TEXT_BYTES];
};

/* The public members are set. */
void record_client_init(struct record_client *c);
void record_client_stop(struct record_client *c);
void record_client_free(struct record_client *c); /* after the transport was closed */

/* Reads from each NameServer whose last read began at least period_ns ago. */
void record_client_read(struct record_client *c, uint64_t period_ns, bool is_urgent);
/* Returns false while an earlier swap of the same record should get time to end. */
bool record_client_may_swap(const struct record_client *c, struct record_stamp base);
/* Replaces the bytes `expected` with `next`. `base` is the record from which `next` was made. */
void record_client_swap(struct record_client *c, struct record_stamp base,
			struct mosaic_slice expected, const struct group_record *next);

/* Returns when the latest successful read was sent, or 0. */
uint64_t record_client_read_ns(const struct record_client *c);
/* Returns why reads sent after since_ns were refused. One NameServer suffices to expose a copy, but
 * a replica is no stranger if any NameServer has accepted it. */
struct refusal record_client_refusal(const struct record_client *c, uint64_t since_ns);
/* Returns true if a NameServer has read the coordinator for a request sent after since_ns. */
bool record_client_has_read(const struct record_client *c, uint64_t since_ns);
/* Returns true if the reads show that no other group has this broker name. One read without a
 * record may be outdated, so all NameServers must agree unless the record `is_long_missing`. */
bool record_client_confirms(const struct record_client *c, uint64_t since_ns, bool is_long_missing);
/* Returns true if such reads exist, and found neither the known record nor a later one. A
 * coordinator that has lost its data can issue a version twice, so the texts are compared too.
 * *found receives the latest of the results, and borrows from the client. */
bool record_client_misses(const struct record_client *c, uint64_t since_ns,
			  struct record_stamp known, struct mosaic_slice known_text,
			  struct mosaic_slice *found);
/* Returns true if NameServers have responded since since_ns, and each of them has lost its
 * connection to this master or has received no request from it for silence_ns. */
bool record_client_lost_master(const struct record_client *c, uint64_t since_ns,
			       const char *master, uint64_t silence_ns);
/* Returns true if one of the NameServers that have responded since since_ns has lost the master. */
bool record_client_any_lost_master(const struct record_client *c, uint64_t since_ns,
				   const char *master, uint64_t silence_ns);
/* Returns true if one of them has reported that this master is opening its store. */
bool record_client_master_is_opening(const struct record_client *c, uint64_t since_ns,
				     const char *master);
/* Returns the number of NameServers that have responded since since_ns. */
uint32_t record_client_n_responding(const struct record_client *c, uint64_t since_ns);
/* Returns why the last failed read failed. */
const char *record_client_problem(const struct record_client *c);

#endif
