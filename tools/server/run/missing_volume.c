/*
 * Each start records the inode and the mount point of its data directories in ".FILE.volumes". A
 * later start is refused in two cases:
 *
 *   - The mount point is no longer one, and the directory is not the same. A replaced disk is
 *     mounted, so it passes. The inode covers mounts that only the server's namespace has.
 *   - The only copy of a store is gone. A bind mount of a container or a service hides whether the
 *     volume behind it is mounted, so the first rule is not enough. A store on tmpfs is exempt,
 *     because every reboot removes it.
 */
#include "server/run/missing_volume.h"
#include "common/shell.h"
#include "rocketmq/properties.h"
#include "server/check/trial_files.h"
#include "server/check/trial_store.h"
#include "server/init/init.h"
#include "server/working_directory.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#ifndef STATX_ATTR_MOUNT_ROOT /* the tarball is built with older headers */
#define STATX_ATTR_MOUNT_ROOT 0x2000
#endif

#define IN_MEMORY '~' /* replaces the space of an entry on tmpfs */

struct volume_record {
	char path[PATH_MAX], directory[PATH_MAX], here[PATH_MAX];
	struct buf lines; /* each is "\nDIRECTORY\tINODE MOUNT_POINT\n"; the last one counts */
	struct problems *problems; /* NULL: record instead of check */
};

/* Chooses the first directory that has a record, or else can get one. The service cannot write
 * beside its file, and neither can many containers. */
static bool find_record(struct volume_record *r, const char *file)
{
	char copy[PATH_MAX], beside[PATH_MAX];
	if (!file || !realpath(file, copy) || !getcwd(r->here, sizeof(r->here)))
		return false;
	path_at(beside, sizeof(beside), "%s", file);
	const char *slash = strrchr(file, '/');
	const char *places[] = { is_service_config(file, copy) ? SERVICE_DIRECTORY : "",
				 dirname(beside), r->here };
	for (size_t i = 0; i < 2 * ARRAY_LEN(places); i++) {
		if (!realpath(places[i % ARRAY_LEN(places)], r->directory))
			continue;
		path_at(r->path, sizeof(r->path), "%s/.%s.volumes", r->directory,
			slash ? slash + 1 : file);
		if (i < ARRAY_LEN(places) ? access(r->path, F_OK) == 0
					  : access(r->directory, W_OK) == 0)
			return true;
	}
	return false;
}

/* Before Linux 5.8, only the device shows a mount. */
static bool is_mount_point(const char *path)
{
	char parent[PATH_MAX];
	struct statx own, above;
	if (statx(AT_FDCWD, path, 0, 0, &own) != 0 ||
	    statx(AT_FDCWD, path_at(parent, sizeof(parent), "%s/..", path), 0, 0, &above) != 0)
		return false;
	return strcmp(path, "/") == 0 || (own.stx_attributes & STATX_ATTR_MOUNT_ROOT) ||
	       own.stx_dev_major != above.stx_dev_major || own.stx_dev_minor != above.stx_dev_minor;
}

/* Returns the last entry that starts with `key`, without the key, or NULL. */
static const char *find_entry(struct volume_record *r, const char *key)
{
	const char *last = NULL;
	for (const char *at = buf_cstr(&r->lines); (at = strstr(at, key));)
		last = at += strlen(key);
	return last && strchr(last, '\n') ? last : NULL;
}

static void record(struct volume_record *r, const char *dir, const char *key)
{
	char real[PATH_MAX], entry[PATH_MAX + 32], *mount = real;
	struct stat st;
	struct statfs fs;
	if (!realpath(dir, real) || stat(real, &st) != 0 || statfs(real, &fs) != 0)
		return;
	while (strcmp(mount, "/") != 0 && !is_mount_point(mount))
		mount = dirname(mount);
	path_at(entry, sizeof(entry), "%ju%c%s\n", (uintmax_t)st.st_ino,
		fs.f_type == TMPFS_MAGIC ? IN_MEMORY : ' ', mount);
	const char *last = find_entry(r, key);
	FILE *out = last && strncmp(last, entry, strlen(entry)) == 0 ? NULL : fopen(r->path, "ae");
	if (!out)
		return;
	(void)fprintf(out, "%s%s", key, entry);
	(void)fflush(out);
	(void)fsync(fileno(out)); /* the start after a power failure is the likely one to need it */
	(void)fclose(out);
}

static bool is_within(const char *path, const char *directory)
{
	size_t len = strlen(directory);
	return strncmp(path, directory, len) == 0 && (path[len] == '/' || path[len] == '\0');
}

/* Data below the record's directory is on the record's volume, or else has its own mount point. */
static bool is_below_record(const struct volume_record *r, const char *mount, const char *dir)
{
	char real[PATH_MAX], copy[PATH_MAX], *at = copy;
	path_at(copy, sizeof(copy), "%s", dir);
	while (!realpath(at, real) && strcmp(at, "/") != 0)
		at = dirname(at);
	return is_within(real, r->directory) && strlen(mount) <= strlen(r->directory);
}

static void check(struct volume_record *r, const char *option, const char *dir, const char *entry,
		  bool lacks_only_copy)
{
	char mount[PATH_MAX], *rest;
	struct stat st = {};
	uintmax_t inode = strtoumax(entry, &rest, 10);
	char kind = *rest++;
	if ((kind != ' ' && kind != IN_MEMORY) || (stat(dir, &st) != 0 && errno != ENOENT))
		return; /* a start reports an inaccessible directory */
	path_at(mount, sizeof(mount), "%.*s", (int)strcspn(rest, "\n"), rest);
	/* A record that was on the volume has been copied with the data, as in a move. */
	if (st.st_ino != inode && !is_mount_point(mount) && !is_within(r->directory, mount))
		problems_add(r->problems, option,
			     "%s is not mounted, so the server would start without the data in %s: "
			     "mount it. To start without that volume, run: rm %s",
			     mount, dir, shell_word(r->path).text);
	else if (lacks_only_copy && kind != IN_MEMORY && !is_below_record(r, mount, dir))
		problems_add(r->problems, option,
			     "the store that an earlier start had in %s is gone: mount its volume, "
			     "or restore it. To start empty, run: rm %s",
			     dir, shell_word(r->path).text);
}

static void visit(struct volume_record *r, const char *option, const char *dir,
		  bool lacks_only_copy)
{
	char key[2 * PATH_MAX];
	if (!dir || dir[0] == '\0')
		return;
	bool is_absolute = dir[0] == '/';
	path_at(key, sizeof(key), "\n%s%s%s\t", is_absolute ? "" : r->here, is_absolute ? "" : "/",
		dir);
	const char *entry = find_entry(r, key);
	if (!r->problems)
		record(r, dir, key);
	else if (entry) /* an operator creates a relative directory to start empty there */
		check(r, option, dir, entry, lacks_only_copy && is_absolute);
}

static bool lacks_store(const struct config_broker *b, const char *dir)
{
	if (!trial_has_rocketmq_files(&b->store))
		return !dir_has(dir, ".");
	return !dir_has(dir, "commitlog") && !dir_has(dir, "consumequeue") &&
	       !dir_has(dir, "config") && errno == ENOENT;
}

/* The store itself checks the directories of its option "commitLog". */
static void visit_store(struct volume_record *r, const struct config_broker *b)
{
	char option[100], log[PATH_MAX];
	const char *dir = configured_store_path(b);
	if (!dir)
		return;
	size_t n_before = r->problems ? r->problems->count : 0;
	path_at(option, sizeof(option), "%s.store.dir", b->path);
	visit(r, option, dir, !b->replication.plugin && lacks_store(b, dir));
	if (!r->problems || r->problems->count == n_before)
		visit(r, option, path_at(log, sizeof(log), "%s/commitlog", dir), false);
}

static void visit_all(const struct config *config, const char *file, struct problems *problems)
{
	struct volume_record r = { .lines = BUF_INIT, .problems = problems };
	struct mosaic_error ignored = ERR_INIT;
	char text[PATH_MAX];
	if (!find_record(&r, file))
		return;
	(void)!text_file_load(r.path, &r.lines, &ignored);
	for (uint32_t i = 0; i < config->n_brokers; i++)
		visit_store(&r, &config->brokers[i]);
	if (config->has_namesrv) {
		const struct config_namesrv *n = &config->namesrv;
		visit(&r, "namesrv.coordinator.dir", trial_directory(&n->coordinator), false);
		path_at(text, sizeof(text), "%s", n->kv_config ? n->kv_config : "");
		visit(&r, "namesrv.kvConfig", text[0] ? dirname(text) : NULL, false);
	}
	buf_free(&r.lines);
}

void missing_volume_check(const struct config *config, const char *file, struct problems *problems)
{
	visit_all(config, file, problems);
}

void missing_volume_record(const struct config *config, const char *file)
{
	visit_all(config, file, NULL);
}
