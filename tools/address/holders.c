#include "address/holders.h"
#include "address/capabilities.h"
#include "address/check.h"
#include "address/holder.h"
#include "base/host.h"
#include <errno.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* What a server that root has started may still need for its files and memory. Many others lead
 * back to the network capabilities, such as CAP_SYS_PTRACE by way of a holder. */
#define SERVER_CAPABILITIES                                                                        \
	(CAPABILITY(CAP_DAC_OVERRIDE) | CAPABILITY(CAP_FOWNER) | CAPABILITY(CAP_IPC_LOCK))

static void exchange(struct address_holder *api, const struct address_request *request)
{
	const struct holder_process *p = CONTAINER_OF(api, struct holder_process, api);
	ssize_t len;
	(void)send(p->fd, request, sizeof(*request), MSG_DONTWAIT | MSG_NOSIGNAL);
	do
		len = recv(p->fd, &api->status, sizeof(api->status), MSG_DONTWAIT);
	while (len > 0);
	if (len == 0)
		api->status = (struct address_status){
			ADDRESS_BLOCKED, "the process address-holder has ended; restart the server"
		};
}

/* A holder must outlive its server to release the address, so it has its own name and process
 * group, and ignores the signals that a service manager sends to all processes. */
static _Noreturn void become_holder(int broker, struct arp *arp, uint64_t lease_ns)
{
	static const int ignored[] = { SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2 };
	for (size_t i = 0; i < ARRAY_LEN(ignored); i++)
		(void)signal(ignored[i], SIG_IGN);
	(void)setsid();
	(void)prctl(PR_SET_NAME, "address-holder");
	(void)prctl(PR_SET_DUMPABLE, 0ul);
	if (capabilities_limit(ADDRESS_CAPABILITIES, NULL) != 0)
		_exit(1);
	holder_run(broker, arp, lease_ns);
	_exit(0);
}

static int start_holder(struct holders *h, struct failover_options *o, struct arp *arp,
			struct mosaic_error *err)
{
	int ends[2];
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
		return err_set_os(err, MOSAIC_E_IO, errno, "cannot connect to an address holder");
	struct holder_process *p = &h->processes[h->n++];
	*p = (struct holder_process){ .api.exchange = exchange, .fd = ends[0], .pid = fork() };
	if (p->pid == 0) {
		for (uint32_t i = 0; i < h->n; i++)
			close(h->processes[i].fd);
		become_holder(ends[1], arp, o->timeout_ns + SECOND_NS);
	}
	int os = p->pid < 0 ? errno : 0;
	close(ends[1]);
	o->holder = &p->api;
	return os == 0 ? 0 : err_set_os(err, MOSAIC_E_IO, os, "cannot start an address holder");
}

int holders_start(struct holders *h, struct config *config, struct mosaic_error *err)
{
	for (uint32_t i = 0; i < config->n_brokers; i++) {
		const struct config_broker *b = &config->brokers[i];
		struct arp arp;
		if (!address_options(b))
			continue;
		int rc = address_prepare(config, b, ADDRESS_CHECK_START, &arp, err);
		if (rc != 0)
			return rc;
		rc = start_holder(h, address_options(b), &arp, err);
		arp_close(&arp);
		if (rc != 0)
			return rc;
	}
	return h->n == 0 ? 0 : capabilities_limit(SERVER_CAPABILITIES, err);
}

void holders_stop(struct holders *h)
{
	for (const struct holder_process *p = h->processes; p < h->processes + h->n; p++) {
		close(p->fd);
		if (p->pid > 0 && kill(p->pid, SIGCONT) == 0)
			(void)waitpid(p->pid, NULL, 0);
	}
}
