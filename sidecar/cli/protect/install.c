#include "cli/protect/install.h"

#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "base/json_get.h"
#include "base/process.h"
#include "host/unit_core.h"

#define SYSTEMCTL_MS (35 * 60 * 1000) /* a sidecar exits only when its drain has ended */

/* --- what differs --- */

static enum file_action compare_file(const struct plan_file *f)
{
        cleanup_with(buf_donep) struct buf present = {0};
        struct stat st;

        if (lstat(f->path, &st) < 0)
                return f->text.len > 0 ? ACTION_CREATE : ACTION_NONE;
        if (f->text.len == 0)
                return ACTION_DELETE;
        if (!S_ISREG(st.st_mode) || fs_read_file(f->path, f->text.len + 1, &present) < 0 ||
            present.len != f->text.len || memcmp(present.data, f->text.data, present.len) != 0)
                return ACTION_UPDATE;
        /* Kafka's user must be able to read it, and other users must not read the client's file. */
        if (st.st_uid != f->uid || (f->gid != 0 && st.st_gid != f->gid))
                return ACTION_UPDATE;
        return (st.st_mode & 0777) != f->mode ? ACTION_UPDATE : ACTION_NONE;
}

/* This also finds an edit by the operator, and a run that was interrupted before the restart. */
static bool started_before_its_files(const struct plan *p, const json_t *sidecar)
{
        struct stat st;

        for (int i = 0; i <= FILE_SIDECAR_DROP_IN; i++)
                if (stat(p->files[i].path, &st) == 0 &&
                    st.st_mtim.tv_sec * 1000000 + st.st_mtim.tv_nsec / 1000 >
                            json_get_int(sidecar, "ExecMainStartTimestamp", 0))
                        return true;
        return false;
}

void install_compare(const struct plan *p, const struct kafka_host *host, struct install_steps *ret)
{
        json_auto_t *sidecar = NULL;
        struct reason ignored;
        struct stat st;
        bool runs = unit_load(p->names.sidecar, &sidecar, &ignored) == 0 && unit_is_active(sidecar);

        *ret = (struct install_steps){0};
        for (int i = 0; i < N_PLAN_FILES; i++)
                ret->files[i] = compare_file(&p->files[i]);
        ret->reload = ret->files[FILE_SIDECAR_DROP_IN] || ret->files[FILE_GENERATOR] ||
                      ret->files[FILE_UNIT_DROP_IN];
        if (!host) {
                /* A sidecar without these files is not this command's to stop. */
                ret->stop_sidecar = runs && (ret->reload || ret->files[FILE_CONFIG]);
                return;
        }
        ret->reload |= json_get_int(host->unit, "NeedDaemonReload", 0) ||
                       json_get_int(sidecar, "NeedDaemonReload", 0);
        ret->reload |= access(UNIT_RELOAD_PROOF_PATH, F_OK) < 0;
        ret->start_sidecar = !runs || ret->files[FILE_CLIENT] || ret->files[FILE_CONFIG] ||
                             ret->files[FILE_SIDECAR_DROP_IN] || started_before_its_files(p, sidecar);
        ret->make_record_dir = lstat(p->names.record_dir, &st) < 0 || st.st_uid != host->own.user.uid;
        /* A sidecar exits only when its drain has ended. The hook makes it apply the new files. */
        if (runs && unit_is_stopping(host->unit))
                ret->start_sidecar = false;
}

bool install_changes(const struct install_steps *s)
{
        for (int i = 0; i < N_PLAN_FILES; i++)
                if (s->files[i] != ACTION_NONE)
                        return true;
        return s->reload || s->start_sidecar || s->stop_sidecar || s->make_record_dir;
}

/* --- changes --- */

static int systemctl(const char *verb, const char *unit, struct reason *why)
{
        cleanup_with(buf_donep) struct buf output = {0};

        if (process_run(
                    &(struct process_command){.argv = (const char *const[]){"systemctl", verb, unit, NULL},
                                              .timeout_ms = SYSTEMCTL_MS},
                    &output) == 0)
                return 0;
        if (unit)
                return reason_set(why, "`systemctl %s %s` failed; see: journalctl -u %s", verb, unit, unit);
        return reason_set(why, "`systemctl %s` failed", verb);
}

/* The file has its final mode before it has its name, so no other user can read a secret meanwhile. */
static int write_file(const struct plan_file *f, const char *directory)
{
        char temporary[PROTECT_PATH_SIZE + 8];
        cleanup_with(closep) int fd = -1;
        int r = fs_mkdir_p(directory, 0755);

        if (r < 0)
                return r;
        (void)snprintf(temporary, sizeof(temporary), "%s.XXXXXX", f->path);
        fd = mkostemp(temporary, O_CLOEXEC);
        if (fd < 0)
                return -errno;
        r = fs_write_full(fd, f->text.data, f->text.len);
        if (r == 0 && (fchown(fd, f->uid, f->gid) < 0 || fchmod(fd, f->mode) < 0 || fsync(fd) < 0 ||
                       rename(temporary, f->path) < 0))
                r = -errno;
        if (r < 0)
                (void)unlink(temporary);
        return r < 0 ? r : fs_sync_dir(directory);
}

static int change_file(const struct plan_file *f, enum file_action action, struct reason *why)
{
        char copy[PROTECT_PATH_SIZE];
        const char *directory;
        int r = 0;

        (void)snprintf(copy, sizeof(copy), "%s", f->path);
        directory = dirname(copy);
        if (action == ACTION_DELETE) {
                r = unlink(f->path) < 0 ? -errno : 0;
                (void)rmdir(directory); /* only if it is empty */
        } else if (action != ACTION_NONE) {
                r = write_file(f, directory);
        }
        return r < 0 ? reason_set(why, "cannot change %s: %s", f->path, strerrordesc_np(-r)) : 0;
}

static int make_record_dir(const char *path, const struct account *owner, struct reason *why)
{
        int r = fs_mkdir_p(path, 0755);

        if (r == 0 && lchown(path, owner->uid, owner->gid) < 0)
                r = -errno;
        return r < 0 ? reason_set(why, "cannot create %s: %s", path, strerrordesc_np(-r)) : 0;
}

/* The sidecar starts last, because it checks its deadline against the unit. Meanwhile the hook works without
 * it. */
static int add(const struct plan *p, const struct kafka_host *host, const struct install_steps *s,
               struct reason *why)
{
        int r = s->make_record_dir ? make_record_dir(p->names.record_dir, &host->own.user, why) : 0;

        for (int i = 0; r == 0 && i < N_PLAN_FILES; i++)
                r = change_file(&p->files[i], s->files[i], why);
        if (r == 0 && s->reload)
                r = systemctl("daemon-reload", NULL, why);
        return r == 0 && s->start_sidecar ? systemctl("restart", p->names.sidecar, why) : r;
}

static int take_away(const struct plan *p, const struct install_steps *s, struct reason *why)
{
        int r = s->stop_sidecar ? systemctl("stop", p->names.sidecar, why) : 0;

        for (int i = N_PLAN_FILES - 1; r == 0 && i >= 0; i--)
                r = change_file(&p->files[i], s->files[i], why);
        return r == 0 && s->reload ? systemctl("daemon-reload", NULL, why) : r;
}

int install_apply(const struct plan *p, const struct kafka_host *host, const struct install_steps *s,
                  struct reason *why)
{
        (void)umask(022); /* Kafka's user must be able to enter the new directories */
        return host ? add(p, host, s, why) : take_away(p, s, why);
}
