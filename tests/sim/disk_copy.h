/* Copies a disk of store-memory, for backups. */
#ifndef SIM_DISK_COPY_H
#define SIM_DISK_COPY_H

#include "disk.h"

/* Returns a copy in which everything is synced. Free it with disk_destroy(). */
struct disk *disk_copy(const struct disk *from);

#endif
