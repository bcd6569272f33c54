/* NameServer addresses: their accepted forms, and the HTTP server ("domain") that can list them. */
#ifndef LIBROCKETMQ_NAMESRV_H
#define LIBROCKETMQ_NAMESRV_H

#include <mosaic/client.h>
#include <stdbool.h>

#define NAMESRV_LIST_BYTES 4096

/* These write a list for libmosaic and return 0, or set the error text and return -1. */
int namesrv_parse(const char *text, char list[NAMESRV_LIST_BYTES]);
int namesrv_fetch(const char *url, char list[NAMESRV_LIST_BYTES]);
/* Returns true if two such lists have a NameServer in common. May resolve their host names. */
bool namesrv_lists_overlap(const char *a, const char *b);

/* Starts a thread that keeps the client's addresses current. Returns NULL if that fails. */
struct namesrv_watch *namesrv_watch_start(struct mosaic_client *client, const char *url);
void namesrv_watch_stop(struct namesrv_watch *watch);

#endif
