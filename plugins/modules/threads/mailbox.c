#include "threads/mailbox.h"
#include "base/err.h"
#include "base/mem.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define BLOCK_BYTES (60u << 10)

/* Letters follow each other, each with its body. A letter of size 0 ends a full block. */
struct mail_block {
	struct mail_block *next;
	uint64_t words[BLOCK_BYTES / sizeof(uint64_t)];
};

static struct letter *letter_at(struct mail_block *block, uint32_t offset)
{
	return (struct letter *)(void *)&block->words[offset / sizeof(uint64_t)];
}

/* ---- the sender ---- */

void mailbox_mark(struct mailbox *box)
{
	if (list_empty(&box->marked))
		list_add_tail(&box->from->marked, &box->marked);
}

static uint16_t size_with(uint32_t body_len)
{
	return (uint16_t)(sizeof(struct letter) + (body_len + 7) / 8 * 8);
}

static void add_block(struct mailbox *box)
{
	struct mail_block *b = atomic_exchange_explicit(&box->spare, NULL, memory_order_acq_rel);
	letter_at(box->tail, box->used)->size = 0;
	box->tail = box->tail->next = b ? b : mem_resize(NULL, sizeof(*b));
	box->used = 0;
}

struct letter *mailbox_reserve(struct mailbox *box, letter_fn *open, void *to, uint32_t len)
{
	bool is_inline = len <= LETTER_INLINE_BYTES;
	uint16_t size = size_with(is_inline ? len : 0);
	void *body = is_inline ? NULL : malloc(len);
	if (!is_inline && !body)
		return NULL;
	if (box->used + size + sizeof(struct letter) > BLOCK_BYTES)
		add_block(box);
	struct letter *l = letter_at(box->tail, box->used);
	*l = (struct letter){ open, to, is_inline ? l + 1 : body, len, size, false };
	box->used += size;
	box->n_written++;
	mailbox_mark(box);
	return l;
}

void mailbox_shorten(struct mailbox *box, struct letter *l, uint32_t len)
{
	l->len = len;
	if (l->body != l + 1 || (char *)l + l->size != (char *)letter_at(box->tail, box->used))
		return;
	box->used -= l->size;
	l->size = size_with(len);
	box->used += l->size;
}

struct letter *mailbox_send(struct mailbox *box, letter_fn *open, void *to, const void *body,
			    uint32_t len)
{
	struct letter *l = mailbox_reserve(box, open, to, len);
	if (l && len > 0)
		memcpy(l->body, body, len);
	return l;
}

static void signal_office(struct post_office *o)
{
	if (!atomic_exchange_explicit(&o->is_signalled, true, memory_order_acq_rel))
		(void)eventfd_write(o->wake.fd, 1);
}

static void publish(struct mailbox *box)
{
	if (box->before_publishing)
		box->before_publishing(box);
	list_remove(&box->marked);
	if (box->n_written == atomic_load_explicit(&box->n_published, memory_order_relaxed))
		return;
	atomic_store_explicit(&box->n_published, box->n_written, memory_order_release);
	signal_office(box->to);
}

/* ---- the receiver ---- */

static struct letter *next_letter(struct mailbox *box)
{
	struct mail_block *full = box->head;
	if (letter_at(full, box->at)->size == 0) {
		box->head = full->next;
		box->at = 0;
		free(atomic_exchange_explicit(&box->spare, full, memory_order_acq_rel));
	}
	return letter_at(box->head, box->at);
}

static void open_letters(struct mailbox *box, uint64_t end, uint64_t max_bytes)
{
	bool continues = false;
	box->is_deferred = false;
	for (uint64_t n_bytes = 0; box->n_opened < end && (n_bytes < max_bytes || continues);) {
		struct letter *l = next_letter(box);
		if (l->open)
			l->open(l);
		if (box->is_deferred)
			return;
		if (l->body != l + 1)
			free(l->body);
		continues = l->continues;
		n_bytes += sizeof(*l) + l->len;
		box->at += l->size;
		box->n_opened++;
	}
}

static void on_wake(struct mosaic_watch *watch, uint32_t events)
{
	struct post_office *o = watch->data;
	(void)events;
	o->is_awake = true;
	LIST_FOR (it, &o->inboxes) {
		struct mailbox *box = LIST_ENTRY(it, struct mailbox, inbox);
		open_letters(box, atomic_load_explicit(&box->n_published, memory_order_acquire),
			     box->turn_bytes);
	}
}

static bool has_mail(const struct post_office *o)
{
	LIST_FOR (it, &o->inboxes) {
		struct mailbox *box = LIST_ENTRY(it, struct mailbox, inbox);
		if (box->n_opened < atomic_load_explicit(&box->n_published, memory_order_acquire))
			return true;
	}
	return false;
}

/* The eventfd stays readable as long as letters keep coming, so busy threads wake each other
 * without a system call. */
static void end_iteration(uv_prepare_t *prepare)
{
	struct post_office *o = CONTAINER_OF(prepare, struct post_office, prepare);
	while (!list_empty(&o->marked))
		publish(LIST_ENTRY(o->marked.next, struct mailbox, marked));
	if (!o->is_awake || has_mail(o))
		return;
	o->is_awake = false;
	(void)eventfd_read(o->wake.fd, &(eventfd_t){ 0 });
	atomic_exchange_explicit(&o->is_signalled, false, memory_order_acq_rel);
	if (has_mail(o))
		signal_office(o);
}

/* ---- lifecycle ---- */

int post_office_init(struct post_office *o, struct host_loop *loop, struct mosaic_error *err)
{
	o->loop = loop;
	list_init(&o->inboxes);
	list_init(&o->marked);
	o->wake = (struct mosaic_watch){ .ready = on_wake,
					 .data = o,
					 .fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC),
					 .events = MOSAIC_WATCH_READ };
	return o->wake.fd >= 0 ? 0
			       : err_set_os(err, MOSAIC_E_IO, errno,
					    "cannot create an event file descriptor");
}

/* libuv runs the newest prepare handle first. This one therefore runs after those of the
 * transports, which may write letters. */
int post_office_open(struct post_office *o, struct mosaic_error *err)
{
	int rc = host_loop_watch(o->loop, &o->wake);
	if (rc != 0)
		return err_set(err, rc, "cannot watch an event file descriptor");
	uv_prepare_init(&o->loop->uv, &o->prepare);
	uv_prepare_start(&o->prepare, end_iteration);
	return 0;
}

void post_office_close(struct post_office *o)
{
	if (!uv_is_active((uv_handle_t *)&o->prepare))
		return;
	host_loop_unwatch(o->loop, &o->wake);
	uv_close((uv_handle_t *)&o->prepare, NULL);
}

void post_office_fini(struct post_office *o)
{
	if (o->loop && o->wake.fd >= 0)
		close(o->wake.fd);
}

void mailbox_init(struct mailbox *box, struct post_office *from, struct post_office *to,
		  uint32_t turn_bytes)
{
	*box = (struct mailbox){ .from = from, .to = to, .turn_bytes = turn_bytes };
	box->head = box->tail = mem_resize(NULL, sizeof(*box->tail));
	list_init(&box->marked);
	list_add_tail(&to->inboxes, &box->inbox);
}

void mailbox_fini(struct mailbox *box)
{
	open_letters(box, box->n_written, UINT64_MAX);
	ASSERT(box->head == box->tail);
	list_remove(&box->marked);
	list_remove(&box->inbox);
	free(box->head);
	free(box->spare);
}
