/* For left.c: the handles that host_loop_watch() has made. */
#ifndef LOOP_WATCH_H
#define LOOP_WATCH_H

#include <uv.h>

/* A function of who watches, who may be gone, and his struct with him. NULL: another handle. */
void *watch_owner(uv_handle_t *handle);
/* To be called when such a handle is closed. */
void watch_closed(uv_handle_t *handle);

#endif
